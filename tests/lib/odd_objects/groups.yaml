# SPDX-License-Identifier: Apache-2.0
# Groups of valid objects that refer to each other. An object has the name $NAME and the label a=b
# unless it says otherwise. $NS is the namespace, $UID the UID of the first object; `as` is the user.
scheduling:
- &node
  is: v1 Node
  metadata: {labels: {a: b, odd: $NS, zone: z}}
  spec: {taints: [{key: k, effect: NoExecute}]}
  status:
    allocatable: {cpu: "64", memory: 64Gi, pods: "100", a.b/r: "8"}
    conditions: [{type: Ready, status: "True"}]
    images: [{names: [i], sizeBytes: 100000000}]
- {is: scheduling.k8s.io/v1 PriorityClass, value: 5}
- is: node.k8s.io/v1 RuntimeClass
  handler: h
  scheduling: {nodeSelector: {a: b}, tolerations: [{key: k, operator: Exists}]}
- &bound
  is: v1 Pod
  metadata: {name: bound}
  spec:
    nodeName: $NAME
    tolerations: &tolerations [{operator: Exists}, {key: k, operator: Exists}]
    readinessGates: [{conditionType: g}]
    initContainers: [{name: s, image: i, restartPolicy: Always, resources: {limits: {a.b/r: "1"}}}]
    containers: [{name: c, image: i, ports: [{name: p, containerPort: 80}], resources: {limits: {cpu: "1"}}}]
  status:
    phase: Running
    podIPs: [{ip: 100.65.0.1}]
    conditions: [{type: Ready, status: "True"}, {type: g, status: "True"}]
    initContainerStatuses: [{name: s, started: true}]
    containerStatuses: [{name: c, ready: true}]
- is: v1 Pod
  spec:
    <<: &spec
      nodeSelector: {odd: $NS}
      tolerations: *tolerations
      containers: [{name: c, image: i}]
    priorityClassName: $NAME
    runtimeClassName: $NAME
    topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: &selector {matchLabels: {a: b}}}
    affinity:
      nodeAffinity:
        requiredDuringSchedulingIgnoredDuringExecution:
          nodeSelectorTerms: [{matchFields: [{key: metadata.name, operator: In, values: [$NAME]}]}]
      podAntiAffinity:
        requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: *selector}]
- {is: policy/v1 PodDisruptionBudget, spec: {minAvailable: 1, selector: *selector}}
running:
- {is: v1 ConfigMap, data: {k: v}}
- {is: v1 Secret, data: {k: dg==}}
- is: v1 Pod
  spec:
    nodeName: agent-1
    terminationGracePeriodSeconds: 0
    hostAliases: [{ip: 100.65.0.1, hostnames: [h]}]
    dnsConfig: {options: [{name: o}], searches: [s]}
    imagePullSecrets: [{name: $NAME}]
    securityContext: {supplementalGroups: [3]}
    containers:
    - name: c
      image: busybox:1.36
      command: [sleep, "600"]
      ports: [{containerPort: 80}]
      env: [{name: b, valueFrom: {secretKeyRef: {name: $NAME, key: k}}}, {name: a, value: $(b)}]
      envFrom: [{prefix: p, configMapRef: {name: $NAME}}]
      volumeMounts: [{name: e, mountPath: /e, subPath: s}, {name: p, mountPath: /p}, {name: v, mountPath: /v}]
      readinessProbe: {httpGet: {port: 80, path: /, httpHeaders: [{name: h, value: v}]}}
    volumes:
    - {name: e, emptyDir: {}}
    - {name: p, projected: {sources: [{downwardAPI: {items: [{path: l, fieldRef: {fieldPath: metadata.labels}}]}}]}}
    - {name: v, configMap: {name: $NAME, items: [{key: k, path: p}]}}
- is: networking.k8s.io/v1 NetworkPolicy
  spec:
    podSelector: *selector
    ingress: [{from: [{podSelector: *selector}], ports: [{port: 80}]}]
    egress: [{to: [{ipBlock: {cidr: 100.64.0.0/15, except: [100.65.0.0/24]}}], ports: [{port: p}]}]
deployments:
- is: apps/v1 Deployment
  spec: &workload
    selector: *selector
    template: &template {metadata: {labels: {a: b}}, spec: *spec}
- {is: apps/v1 ReplicaSet, spec: *workload}
- {is: v1 ReplicationController, spec: {selector: {a: b}, template: *template}}
- is: autoscaling/v2 HorizontalPodAutoscaler
  spec:
    maxReplicas: 2
    scaleTargetRef: &target {apiVersion: apps/v1, kind: Deployment, name: $NAME}
    metrics: [{type: Pods, pods: {metric: {name: m}, target: {type: AverageValue, averageValue: "1"}}}]
- {is: autoscaling/v1 HorizontalPodAutoscaler, metadata: {name: old}, spec: {maxReplicas: 2, scaleTargetRef: *target}}
- {is: policy/v1 PodDisruptionBudget, spec: {maxUnavailable: 50%, selector: *selector}}
sets:
- *node
- {is: apps/v1 ControllerRevision, revision: 1, data: {spec: {template: *template}}}
- {is: apps/v1 DaemonSet, spec: *workload}
- is: apps/v1 StatefulSet
  spec:
    <<: *workload
    volumeClaimTemplates:
    - metadata: {name: v}
      spec: &claim {storageClassName: $NAME, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
jobs:
- is: batch/v1 Job
  spec:
    <<: &job
      template: {metadata: {labels: {a: b}}, spec: {<<: *spec, restartPolicy: Never}}
    manualSelector: true
    selector: *selector
    completions: 2
    completionMode: Indexed
    podFailurePolicy: {rules: [{action: Ignore, onPodConditions: [{type: g, status: "True"}]}]}
- is: v1 Pod
  metadata:
    annotations: {batch.kubernetes.io/job-completion-index: "1"}
    finalizers: [batch.kubernetes.io/job-tracking]
    ownerReferences: [{apiVersion: batch/v1, kind: Job, name: $NAME, uid: $UID, controller: true}]
  spec: *spec
  status: {phase: Failed, conditions: [{type: g, status: "True"}], containerStatuses: [{name: c, state: {terminated: {exitCode: 1}}}]}
- is: batch/v1 CronJob
  metadata: {name: c}
  spec: {schedule: "* * * * *", timeZone: UTC, concurrencyPolicy: Replace, jobTemplate: {spec: *job}}
  status: {lastScheduleTime: "2026-01-01T00:00:00Z", active: [{name: $NAME, uid: $UID}]}
services:
- *node
- *bound
- {is: tripod.io/v1 LoadBalancerPool, spec: {addresses: [100.65.1.0/28], namespaces: [$NS]}}
- is: v1 Service
  spec: &balancer
    type: LoadBalancer
    allocateLoadBalancerNodePorts: false
    loadBalancerIP: 100.65.1.1
    loadBalancerSourceRanges: [100.65.0.0/24]
    externalIPs: [100.65.2.1]
    selector: {a: b}
    ports: [{name: p, port: 65000, targetPort: p}]
- {is: v1 Service, metadata: {name: b}, spec: {<<: *balancer, ports: [{name: p, port: 65000, protocol: UDP}]}}
- {is: v1 Service, metadata: {name: c}, spec: {type: NodePort, ports: [{name: p, port: 65000}]}}
ingresses:
- &service {is: v1 Service, spec: {ports: [{name: p, port: 65000}]}}
- {is: v1 Endpoints, subsets: [{addresses: [{ip: 100.65.0.1}], ports: [{name: p, port: 80}]}]}
- is: discovery.k8s.io/v1 EndpointSlice
  metadata: {labels: {kubernetes.io/service-name: $NAME}}
  addressType: IPv4
  endpoints: [{addresses: [100.65.0.2]}]
  ports: [{name: p, port: 80}]
- {is: networking.k8s.io/v1 IngressClass, spec: {controller: a.b/c}}
- is: networking.k8s.io/v1 Ingress
  spec:
    tls: [{hosts: [$DOMAIN], secretName: s}]
    rules: [{host: $DOMAIN, http: {paths: [{path: /p, pathType: Prefix, backend: {service: {name: $NAME, port: {name: p}}}}]}}]
gateways:
- *service
- {is: gateway.networking.k8s.io/v1 GatewayClass, spec: {controllerName: a.b/c}}
- is: gateway.networking.k8s.io/v1 Gateway
  spec:
    gatewayClassName: tripod
    allowedListeners: {namespaces: {from: Same}}
    listeners:
    - {name: s, port: 8443, protocol: TLS, tls: {mode: Passthrough}}
    - {name: t, port: 8001, protocol: TCP}
    - {name: u, port: 8002, protocol: UDP}
    - {name: h, port: 8080, protocol: HTTP}
- {is: gateway.networking.k8s.io/v1 ListenerSet, spec: {parentRef: {name: $NAME}, listeners: [{name: l, port: 8081, protocol: HTTP}]}}
- is: gateway.networking.k8s.io/v1 HTTPRoute
  spec:
    parentRefs: [{name: $NAME}]
    hostnames: [$DOMAIN]
    rules:
    - matches: [{path: {value: /p}, headers: [{name: h, value: v}]}]
      filters: [{type: RequestHeaderModifier, requestHeaderModifier: {set: [{name: h, value: v}]}}]
      backendRefs: &backends [{name: $NAME, port: 65000}]
- {is: gateway.networking.k8s.io/v1 GRPCRoute, spec: &route {parentRefs: [{name: $NAME}], rules: [{backendRefs: *backends}]}}
- {is: gateway.networking.k8s.io/v1 TLSRoute, spec: {<<: *route, hostnames: [$DOMAIN]}}
- {is: gateway.networking.k8s.io/v1 TCPRoute, spec: *route}
- {is: gateway.networking.k8s.io/v1 UDPRoute, spec: *route}
- is: gateway.networking.k8s.io/v1 ReferenceGrant
  spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: $NS}], to: [{group: "", kind: Service}]}
- is: gateway.networking.k8s.io/v1 BackendTLSPolicy
  spec: {targetRefs: [{group: "", kind: Service, name: $NAME}], validation: {hostname: h, wellKnownCACertificates: System}}
volumes:
- *node
- {is: storage.k8s.io/v1 CSIDriver, spec: {storageCapacity: true}}
- {is: storage.k8s.io/v1 CSINode, spec: {drivers: [{name: $NAME, nodeID: i, topologyKeys: [zone], allocatable: {count: 3}}]}}
- is: storage.k8s.io/v1 StorageClass
  provisioner: $NAME
  volumeBindingMode: WaitForFirstConsumer
  allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [z]}]}]
- {is: storage.k8s.io/v1 CSIStorageCapacity, storageClassName: $NAME, nodeTopology: *selector, capacity: 1Gi}
- {is: storage.k8s.io/v1 VolumeAttributesClass, driverName: $NAME, parameters: {a: b}}
- is: v1 PersistentVolume
  spec:
    storageClassName: $NAME
    accessModes: [ReadWriteOnce]
    capacity: {storage: 1Mi}
    csi: {driver: $NAME, volumeHandle: h}
    claimRef: {namespace: $NS, name: $NAME}
- {is: v1 PersistentVolumeClaim, spec: *claim}
- is: v1 Pod
  spec:
    <<: *spec
    volumes: [{name: e, ephemeral: {volumeClaimTemplate: {spec: *claim}}}, &mounted {name: v, persistentVolumeClaim: {claimName: $NAME}}]
- {is: v1 Pod, metadata: {name: b}, spec: {<<: *spec, nodeName: $NAME, volumes: [*mounted]}}
- {is: storage.k8s.io/v1 VolumeAttachment, spec: {attacher: $NAME, nodeName: $NAME, source: {persistentVolumeName: $NAME}}}
devices:
- *node
- {is: resource.k8s.io/v1 DeviceClass, spec: {selectors: [{cel: {expression: "true"}}], config: [{opaque: {driver: a.b, parameters: {a: b}}}]}}
- is: resource.k8s.io/v1 ResourceSlice
  spec:
    driver: a.b
    nodeName: $NAME
    pool: {name: $NAME, generation: 1, resourceSliceCount: 1}
    devices: [{name: e}, {name: d, attributes: {a: {string: b}}, capacity: {m: {value: "1"}}}]
- is: resource.k8s.io/v1 ResourceClaim
  spec: &devices {devices: {requests: [{name: r, exactly: {deviceClassName: $NAME, tolerations: [{key: k, operator: Exists}]}}]}}
- {is: resource.k8s.io/v1 ResourceClaimTemplate, spec: {spec: *devices}}
- is: v1 Pod
  spec: {<<: *spec, resourceClaims: [{name: t, resourceClaimTemplateName: $NAME}, {name: c, resourceClaimName: $NAME}]}
- {is: resource.k8s.io/v1 DeviceTaintRule, spec: {deviceSelector: {pool: $NAME}, taint: {key: k, effect: NoExecute}}}
custom:
- is: apiextensions.k8s.io/v1 CustomResourceDefinition
  metadata: {name: things.$DOMAIN}
  spec:
    group: $DOMAIN
    scope: Namespaced
    names: {plural: things, kind: Thing, shortNames: [t], categories: [c]}
    versions:
    - name: $NAME
      served: true
      storage: true
      subresources: {status: {}, scale: {specReplicasPath: .spec.free.r, statusReplicasPath: .status.r, labelSelectorPath: .status.s}}
      additionalPrinterColumns: [{name: b, type: date, jsonPath: ..a..b}, {name: c, type: string, jsonPath: .spec}]
      selectableFields: [{jsonPath: .spec.text}]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            status: &free {type: object, x-kubernetes-preserve-unknown-fields: true}
            spec:
              type: object
              x-kubernetes-validations: [{rule: has(self.text), fieldPath: .text}]
              properties:
                free: *free
                embedded: {<<: *free, x-kubernetes-embedded-resource: true}
                map: {type: object, additionalProperties: {type: string, enum: [a]}}
                set: {type: array, x-kubernetes-list-type: set, items: {type: string, pattern: ^a}}
                keyed:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items: {type: object, required: [name], properties: {name: {type: string}}}
                text: {type: string, default: a}
    - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: *free}}
- {is: $DOMAIN/$NAME Thing, spec: {free: {r: 1}, map: {a: a}, set: [a], keyed: [{name: a}]}, status: {r: 1, s: a=b}}
access:
- {is: v1 ServiceAccount, secrets: [{name: $NAME}]}
- {is: v1 Secret, metadata: {annotations: {kubernetes.io/service-account.name: $NAME}}, type: kubernetes.io/service-account-token}
- is: rbac.authorization.k8s.io/v1 ClusterRole
  metadata: {labels: {odd: $NS}}
  rules: &rules [{apiGroups: [rbac.authorization.k8s.io], resources: [roles], verbs: [create]}]
- is: rbac.authorization.k8s.io/v1 ClusterRole
  metadata: {name: $NAME-all}
  aggregationRule: {clusterRoleSelectors: [&own {matchLabels: {odd: $NS}}]}
- &binding {is: rbac.authorization.k8s.io/v1 ClusterRoleBinding, roleRef: {kind: ClusterRole, name: $NAME}, subjects: [{kind: User, name: $NS}]}
- {<<: *binding, is: rbac.authorization.k8s.io/v1 RoleBinding}
- {is: rbac.authorization.k8s.io/v1 Role, as: $NS, rules: *rules}
- {is: authorization.k8s.io/v1 SubjectAccessReview, spec: &review {user: $NS, groups: [g], resourceAttributes: {namespace: $NS, verb: get}}}
- {is: authorization.k8s.io/v1 LocalSubjectAccessReview, spec: *review}
- {is: authorization.k8s.io/v1 SelfSubjectAccessReview, as: $NS, spec: {nonResourceAttributes: {path: /p, verb: get}}}
- {is: authorization.k8s.io/v1 SelfSubjectRulesReview, as: $NS, spec: {namespace: $NS}}
- {is: authentication.k8s.io/v1 SelfSubjectReview}
- {is: authentication.k8s.io/v1 TokenReview, spec: {token: a.b.c, audiences: [a]}}
admission:
- {is: v1 ConfigMap, data: {k: v}}
- is: admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy
  spec:
    <<: &policy
      paramKind: {apiVersion: v1, kind: ConfigMap}
      matchConstraints: {resourceRules: &templates [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [podtemplates]}]}
      variables: [{name: v, expression: object.metadata}]
    validations: [{expression: has(variables.v.name)}]
    auditAnnotations: [{key: k, valueExpression: "'v'"}]
- is: admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding
  spec:
    <<: &bound_policy
      policyName: $NAME
      paramRef: {name: $NAME, parameterNotFoundAction: Allow}
      matchResources: {namespaceSelector: *own}
    validationActions: [Warn]
- is: admissionregistration.k8s.io/v1 MutatingAdmissionPolicy
  spec:
    <<: *policy
    reinvocationPolicy: IfNeeded
    mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/metadata/labels/m', value: 'v'}]"}}]
- {is: admissionregistration.k8s.io/v1 MutatingAdmissionPolicyBinding, spec: *bound_policy}
- is: admissionregistration.k8s.io/v1 ValidatingWebhookConfiguration
  webhooks: &webhooks
  - name: a.b.test
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    timeoutSeconds: 1
    namespaceSelector: *own
    rules: *templates
    clientConfig: {service: {namespace: $NS, name: s, path: /p}}
- {is: admissionregistration.k8s.io/v1 MutatingWebhookConfiguration, webhooks: *webhooks}
- {is: v1 PodTemplate, template: *template}
quotas:
- {is: v1 LimitRange, spec: {limits: [{type: Pod, max: {cpu: "9000"}}, {type: Container, max: {cpu: "1"}}]}}
- {is: v1 ResourceQuota, spec: {hard: {requests.cpu: "9000"}, scopes: [NotBestEffort]}}
- {is: v1 ServiceAccount, imagePullSecrets: [{name: s}]}
- *bound
- {is: v1 Pod, spec: {<<: *spec, serviceAccountName: $NAME}}
- {is: v1 Binding, target: {name: $NAME}}
owners:
- {is: v1 ConfigMap, metadata: {finalizers: [a.b/f]}}
- is: v1 Secret
  metadata:
    ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: $NAME, uid: $UID, blockOwnerDeletion: true}]
    managedFields: [{manager: m, operation: Apply, apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {"f:immutable": {}}}]
- {is: coordination.k8s.io/v1 Lease, metadata: {ownerReferences: [{apiVersion: v1, kind: Secret, name: s, uid: u}]}}
- {is: v1 Namespace, metadata: {name: $NS-b}}
- {is: v1 Event, involvedObject: {kind: Pod, namespace: $NS, name: p}}
- is: events.k8s.io/v1 Event
  metadata: {name: e}
  regarding: {namespace: $NS}
  eventTime: "2026-01-01T00:00:00.000000Z"
  type: Normal
  reason: r
  action: a
  reportingController: a.b/c
  reportingInstance: i
- {is: helm.cattle.io/v1 HelmChartConfig, spec: {valuesContent: "a: b"}}
- {is: helm.cattle.io/v1 HelmChart, spec: {chart: c, repo: "https://charts.test", jobImage: i, set: {a: b}, values: {a: b},
    valuesSecrets: [{name: $NAME, keys: [k], ignoreUpdates: true}]}}
cluster:
- is: apiregistration.k8s.io/v1 APIService
  metadata: {name: v1.$DOMAIN}
  spec: {group: $DOMAIN, version: v1, groupPriorityMinimum: 1, versionPriority: 1, service: {namespace: $NS, name: s}}
- {is: flowcontrol.apiserver.k8s.io/v1 PriorityLevelConfiguration, spec: {type: Limited, limited: {limitResponse: {type: Queue, queuing: {}}}}}
- is: flowcontrol.apiserver.k8s.io/v1 FlowSchema
  spec:
    priorityLevelConfiguration: {name: $NAME}
    rules: [{subjects: [{kind: User, user: {name: $NS}}], nonResourceRules: [{verbs: [get], nonResourceURLs: [/p]}]}]
- is: certificates.k8s.io/v1 CertificateSigningRequest
  spec: {signerName: kubernetes.io/kube-apiserver-client, usages: [client auth], request: $REQUEST}
- {is: certificates.k8s.io/v1 ClusterTrustBundle, spec: {trustBundle: $CERTIFICATE}}
- is: certificates.k8s.io/v1 PodCertificateRequest
  spec: {signerName: a.b/c, podName: p, podUID: u, serviceAccountName: s, serviceAccountUID: u, nodeName: m, nodeUID: u,
    stubPKCS10Request: $REQUEST_DER}
- {is: networking.k8s.io/v1 ServiceCIDR, spec: {cidrs: [100.65.3.0/24]}}
- {is: networking.k8s.io/v1 IPAddress, metadata: {name: 100.65.3.9}, spec: {parentRef: {resource: services, namespace: $NS, name: s}}}
- {is: storagemigration.k8s.io/v1 StorageVersionMigration, spec: {resource: {group: "", resource: podtemplates}}}
- {is: tripod.io/v1 BGPPeer, spec: {localASN: 64512, peerASN: 64513, peerAddress: 100.65.0.9, passwordSecret: {namespace: $NS, name: s}}}
- is: tripod.io/v1 ReplicatedVolume
  metadata: {finalizers: [a.b/f]}
  spec: {bytes: 16777216}
  status: {claim: $NS/c, copies: [{node: $NAME, number: 1, state: Current}]}
- is: tripod.io/v1 KeptVolume
  spec:
    volume:
      metadata: {name: $NAME}
      spec: {csi: {driver: replicated.tripod.io, volumeHandle: absent}, persistentVolumeReclaimPolicy: Delete}
guards:
- *service
- {is: v1 Secret, stringData: {users: "a:{SHA}hvfkN/qlp/zhXR3cuerq6jd2Z7g="}}
- {is: v1 Secret, metadata: {name: $NAME-t}, type: kubernetes.io/tls, stringData: {tls.crt: $CERTIFICATE, tls.key: k}}
- {is: traefik.io/v1alpha1 Middleware, spec: {basicAuth: {secret: $NAME}}}
- {is: traefik.io/v1alpha1 Middleware, metadata: {name: b}, spec: {ipAllowList: {sourceRange: [100.65.0.0/24]}}}
- {is: traefik.io/v1alpha1 Middleware, metadata: {name: c}, spec: {chain: {middlewares: [{name: b}]}}}
- is: networking.k8s.io/v1 Ingress
  metadata: {annotations: {traefik.ingress.kubernetes.io/router.middlewares: "$NS-$NAME@kubernetescrd,$NS-c@kubernetescrd"}}
  spec:
    tls: [{hosts: [$DOMAIN], secretName: $NAME-t}]
    rules: [{host: $DOMAIN, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $NAME, port: {name: p}}}}]}}]
acme:
- *service
- is: networking.k8s.io/v1 Ingress
  spec:
    ingressClassName: tripod
    rules: [{host: $DOMAIN, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: $NAME, port: {name: p}}}}]}}]
snapshots:
- {is: v1 PersistentVolumeClaim, spec: *claim}
- {is: snapshot.storage.k8s.io/v1 VolumeSnapshotClass, driver: $NAME, deletionPolicy: Delete}
- {is: snapshot.storage.k8s.io/v1 VolumeSnapshot, spec: {source: {persistentVolumeClaimName: $NAME}}}
- is: snapshot.storage.k8s.io/v1 VolumeSnapshotContent
  spec: {driver: $NAME, deletionPolicy: Retain, source: {snapshotHandle: h}, volumeSnapshotRef: {name: $NAME, namespace: $NS}}
