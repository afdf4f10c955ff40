# SPDX-License-Identifier: Apache-2.0
# Objects from which stories begin, besides those of odd_objects/examples.json. Edits copy their parts into other
# objects of the same types. An object with the name "parts" serves only for that, and need not be valid as a whole.
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: things.a.test}
  spec:
    group: a.test
    scope: Namespaced
    names: {kind: Thing, plural: things}
    versions:
    - name: v1
      served: true
      storage: true
      selectableFields: [{jsonPath: .spec.mode}, {jsonPath: .spec.size}]
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size, labelSelectorPath: .status.selector}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            status: &thing-status {type: object, properties: {selector: {type: string}, size: {type: integer}}}
            spec:
              type: object
              required: [size]
              x-kubernetes-validations: [{rule: "self.mode != 'b' || self.size > 1"}]
              properties: &thing-fields
                size: {type: integer, format: int32, minimum: 0}
                rising: {type: integer, x-kubernetes-validations: [{rule: self >= oldSelf}]}
                mode: {type: string, enum: [a, b], default: a}
                port: {x-kubernetes-int-or-string: true}
                tags: {type: array, x-kubernetes-list-type: set, maxItems: 3, items: {type: string, maxLength: 9}}
                plain: {type: array, items: {type: object, properties: {a: {type: string, default: d}}}}
                list:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name, kind]
                  items:
                    type: object
                    required: [name]
                    properties: {name: {type: string}, kind: {type: string, default: k}, count: {type: integer}}
                map: {type: object, additionalProperties: {type: string}}
                whole: {type: object, x-kubernetes-map-type: atomic, additionalProperties: {type: string}}
                either: {type: object, properties: {a: {type: boolean}, b: {type: string, pattern: '^[a-c]'}}, oneOf: [{required: [a]}, {required: [b]}]}
                free: {type: object, x-kubernetes-preserve-unknown-fields: true}
                maybe: {type: string, nullable: true}
                ratio: {type: number, maximum: 100, multipleOf: 0.5}
                when: {type: string, format: date-time}
                inner: {type: object, x-kubernetes-embedded-resource: true, x-kubernetes-preserve-unknown-fields: true}
    - name: v2
      served: true
      storage: false
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            status: *thing-status
            spec: {type: object, properties: {<<: *thing-fields, mode: {type: string, default: b}, newer: {type: string}}}
- apiVersion: a.test/v1
  kind: Thing
  spec: {size: 2, rising: 2, port: 80, tags: [a, b], list: [{name: a, count: 1}, {name: b}], plain: [{a: x}], map: {a: b}, whole: {a: b}}
  status: {size: 1, selector: a=b}
- apiVersion: a.test/v1
  kind: Thing
  metadata: {labels: {a: b}}
  spec:
    size: 1
    free: {a: [1, {b: c}], d: {e: 1.5}}
    maybe: x
    ratio: 0.5
    inner: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {a: b}}
- {apiVersion: a.test/v2, kind: Thing, spec: {size: 2, map: {a: b}, either: {a: true}}}

- apiVersion: v1
  kind: Pod
  metadata: {labels: {a: b}}
  spec:
    nodeName: a
    containers: [{name: c, image: 'a:1', resources: {limits: {cpu: '1', memory: 1Gi}, requests: {cpu: 100m}}}]
  status:
    phase: Running
    podIP: 192.0.2.1
    podIPs: [{ip: 192.0.2.1}, {ip: '2001:db8::1'}]
    hostIP: 192.0.2.2
    hostIPs: [{ip: 192.0.2.2}]
    conditions: [{type: Ready, status: 'True'}]
    containerStatuses: [{name: c, image: a, imageID: a, ready: true, restartCount: 0, state: {running: {}}}]
- apiVersion: v1
  kind: Pod
  spec:
    restartPolicy: Never
    schedulingGates: [{name: a}]
    tolerations: [{key: k, operator: Exists}]
    initContainers: [{name: i, image: i, restartPolicy: Always}]
    containers:
    - name: c
      image: a
      env: [{name: A, value: a}, {name: B, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
      ports: [{name: web, containerPort: 80}, {containerPort: 53, protocol: UDP}]
      volumeMounts: [{name: a, mountPath: /a}]
    volumes: [{name: a, emptyDir: {}}]
  status:
    phase: Failed
    containerStatuses: [{name: c, image: a, imageID: a, ready: false, restartCount: 1, state: {terminated: {exitCode: 1}}}]
- apiVersion: v1
  kind: Pod
  spec:
    securityContext: {}
    resourceClaims: [{name: a, resourceClaimName: a}]
    containers: [{name: c, image: a, securityContext: {}, resources: {claims: [{name: a}]}, readinessProbe: {grpc: {port: 80}}}]
- apiVersion: v1
  kind: Pod
  metadata:
    name: parts
    finalizers: [orphan]
    annotations:
      container.apparmor.security.beta.kubernetes.io/c: runtime/default
      controller.kubernetes.io/pod-deletion-cost: '1'
      kubernetes.io/config.mirror: a
      kubernetes.io/ingress.class: a
      seccomp.security.alpha.kubernetes.io/pod: runtime/default
      service.beta.kubernetes.io/load-balancer-source-ranges: 192.0.2.0/24
      service.kubernetes.io/topology-mode: Auto
      volume.beta.kubernetes.io/storage-class: a
  spec:
    os: {name: windows}
    priorityClassName: system-node-critical
    ephemeralContainers: [{name: e, image: a, targetContainerName: c}]
    containers:
    - name: b
      image: a:latest
      restartPolicy: Never
      restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [1]}}]
      resources: {limits: {memory: 1Gi, hugepages-2Mi: 2Mi, ephemeral-storage: 1Gi}}
      env: [{name: C, valueFrom: {fileKeyRef: {volumeName: a, path: a, key: A}}}]

- apiVersion: apps/v1
  kind: Deployment
  spec:
    strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1}}
    selector: &selector {matchLabels: {a: b}}
    template: &template {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: a}]}}
  status: {replicas: 2, readyReplicas: 1, availableReplicas: 1, collisionCount: 1, conditions: [{type: Available, status: 'True'}]}
- {apiVersion: apps/v1, kind: DaemonSet, spec: {selector: *selector, template: *template, updateStrategy: {type: OnDelete}}}
- apiVersion: batch/v1
  kind: Job
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: a}]}}}
  status:
    startTime: 2020-01-01T00:00:00Z
    completionTime: 2020-02-01T00:00:00Z
    succeeded: 1
    conditions: [{type: SuccessCriteriaMet, status: 'True'}, {type: Complete, status: 'True'}]
- apiVersion: batch/v1
  kind: Job
  metadata: {name: parts}
  status:
    completedIndexes: 0-1
    failedIndexes: '2'
    uncountedTerminatedPods: {failed: [a]}
    conditions: [{type: FailureTarget, status: 'True'}, {type: Failed, status: 'True'}]
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec: {maxReplicas: 3, scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}}
  status:
    desiredReplicas: 1
    conditions: [{type: AbleToScale, status: 'True'}]
    currentMetrics: [{type: Resource, resource: {name: cpu, current: {averageUtilization: 5, averageValue: 1m}}}]

- apiVersion: v1
  kind: Service
  spec: {type: LoadBalancer, externalTrafficPolicy: Local, ports: [{name: a, port: 53}, {name: b, port: 53, protocol: UDP}]}
  status:
    loadBalancer: {ingress: [{ip: 192.0.2.1}, {hostname: a.test}]}
    conditions: [{type: Ready, status: 'True', reason: A, message: a, lastTransitionTime: 2020-01-01T00:00:00Z}]
- {apiVersion: v1, kind: Service, spec: {type: NodePort, selector: {a: b}, ports: [{port: 80, targetPort: web, nodePort: 30009}]}}
- {apiVersion: v1, kind: Service, spec: {clusterIP: None, selector: {a: b}, ports: [{port: 80}]}}
- {apiVersion: v1, kind: Service, spec: {clusterIP: 10.0.0.9, trafficDistribution: PreferClose, ports: [{port: 80}]}}
- {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: more}, spec: {cidrs: ['2001:db8:1::/112']}}
- {apiVersion: networking.k8s.io/v1, kind: IPAddress, metadata: {name: 192.0.2.7}, spec: {parentRef: {group: a.test, resource: things, name: a}}}
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata: {name: v1.b.test}
  spec: {group: b.test, version: v1, groupPriorityMinimum: 100, versionPriority: 1}

- {apiVersion: v1, kind: ConfigMap, metadata: {generateName: a, finalizers: [a.test/b]}, data: {a: b, c: d}}
- {apiVersion: v1, kind: Secret, data: {a: YQ==}, stringData: {b: c}}
- {apiVersion: v1, kind: ResourceQuota, spec: {hard: {pods: '5'}}, status: {hard: {pods: '5'}, used: {pods: '1'}}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, dataSource: {kind: VolumeSnapshot, name: a}}
  status: {phase: Bound, capacity: {storage: 1Gi}, allocatedResourceStatuses: {storage: NodeResizePending}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: parts}
  spec: {dataSourceRef: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: a}}
# An edit has to add the source.
- {apiVersion: v1, kind: PersistentVolume, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}}
- {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, driverName: a.test, parameters: {a: b}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: ClusterRoleBinding
  roleRef: {kind: ClusterRole, name: a}
  subjects: [{kind: Group, name: a}]
- apiVersion: certificates.k8s.io/v1
  kind: CertificateSigningRequest
  spec: {signerName: kubernetes.io/kube-apiserver-client, usages: [client auth]}
  status: {conditions: [{type: Approved, status: 'True'}, {type: Failed, status: 'True'}]}

- apiVersion: resource.k8s.io/v1
  kind: ResourceClaim
  spec: &claim {devices: {requests: [{name: r, firstAvailable: [{name: a, deviceClassName: a}]}]}}
  status:
    allocation: {devices: {results: [{request: r/a, driver: a.test, pool: a, device: a}]}}
    reservedFor: [{resource: pods, name: a, uid: a}]
    devices: [{driver: a.test, pool: a, device: a, networkData: {ips: [192.0.2.1/24]}}]
- {apiVersion: resource.k8s.io/v1, kind: ResourceClaimTemplate, spec: {spec: *claim}}
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  spec:
    driver: a.test
    nodeName: a
    pool: {name: a, generation: 1, resourceSliceCount: 1}
    devices: [{name: a, attributes: {a: {int: 1}, b: {version: 1.0.0}}, capacity: {c: {value: 1Gi}}}]
- apiVersion: resource.k8s.io/v1
  kind: ResourceSlice
  spec:
    driver: a.test
    perDeviceNodeSelection: true
    pool: {name: a, generation: 1, resourceSliceCount: 2}
    devices:
    - name: a
      nodeSelector: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: Exists}]}]}
      taints: [{key: a, effect: NoSchedule}]
      bindingConditions: [A]
      bindingFailureConditions: [B]
    - name: b
      allNodes: true
      allowMultipleAllocations: true
      capacity:
        a: {value: "10", requestPolicy: {default: "1", validValues: ["1", "2"]}}
        b: {value: "10", requestPolicy: {default: "2", validRange: {min: "2", max: "8", step: "2"}}}
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicy
  metadata: {name: standing}
  spec:
    reinvocationPolicy: Never
    paramKind: {apiVersion: v1, kind: ConfigMap}
    matchConstraints: {resourceRules: [{apiGroups: [absent.test], apiVersions: [v1], operations: [CREATE], resources: [a]}]}
    matchConditions: [{name: a, expression: "true"}]
    variables: [{name: a, expression: "'b'"}]
    mutations:
    - {patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{spec: Object.spec{a: variables.a}}"}}
    - {patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'add', path: '/a', value: 1}]"}}
- apiVersion: admissionregistration.k8s.io/v1
  kind: MutatingAdmissionPolicyBinding
  spec:
    policyName: absent
    paramRef: {name: a, parameterNotFoundAction: Deny}
    matchResources: {resourceRules: [{apiGroups: [absent.test], apiVersions: [v1], operations: [CREATE], resources: [a]}]}
