# several validation errors of services, ingresses, policies, volumes, quotas, in order
rc $K create --validate=false -f - <<E
{apiVersion: v1, kind: Service, metadata: {name: 1a}, spec: {type: Odd, sessionAffinity: Odd, ports: [{port: 0}, {port: 80, protocol: Odd, targetPort: "UP_"}, {name: A, port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: ExternalName}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: ExternalName, externalName: "a..b", clusterIP: None}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: LoadBalancer, clusterIP: None, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: ClusterIP, ports: [{port: 80, nodePort: 30007}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {clusterIP: 300.1.1.1, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {clusterIP: 8.8.8.8, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {externalTrafficPolicy: Local, internalTrafficPolicy: Odd, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: NodePort, externalTrafficPolicy: Odd, healthCheckNodePort: 30009, ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {externalIPs: [127.0.0.1, x], loadBalancerSourceRanges: [10.0.0.0/33], ports: [{port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {ports: [{port: 80}, {port: 80}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {ports: [{port: 80, name: a}, {port: 80, name: b}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {sessionAffinity: ClientIP, sessionAffinityConfig: {clientIP: {timeoutSeconds: 0}}, ports: [{port: 80, name: a}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {ipFamilyPolicy: RequireDualStack, ports: [{port: 80, name: a}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {ipFamilies: [IPv6], ports: [{port: 80, name: a}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {ipFamilies: [IPv4, IPv4], ipFamilyPolicy: Odd, ports: [{port: 80, name: a}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {trafficDistribution: Odd, ports: [{port: 80, name: a}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i}, spec: {}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i}, spec: {ingressClassName: "A B", tls: [{hosts: ["*.a.*"]}], rules: [{host: "1.2.3.4", http: {paths: []}}, {host: "A", http: {paths: [{path: x, pathType: Exact, backend: {}}, {path: /a//b, pathType: Prefix, backend: {service: {name: ""}}}, {path: /, backend: {service: {name: s, port: {number: 80, name: x}}}}, {pathType: Odd, backend: {resource: {kind: K, name: r}, service: {name: s}}}]}}]}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: i, annotations: {kubernetes.io/ingress.class: a}}, spec: {ingressClassName: b, defaultBackend: {}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: np}, spec: {podSelector: {matchLabels: {"a b": c}}, policyTypes: [Odd], ingress: [{from: [{}, {ipBlock: {cidr: x}}, {ipBlock: {cidr: 10.0.0.0/8, except: [11.0.0.0/16]}, podSelector: {}}], ports: [{port: 0}, {port: ABC_}, {protocol: Odd}, {endPort: 8}, {port: 9, endPort: 8}]}]}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: np}, spec: {podSelector: {}, policyTypes: [Ingress, Egress, Ingress]}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: {}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: {accessModes: [Odd, ReadWriteOncePod, ReadWriteOnce], storageClassName: "A_", volumeMode: Odd, resources: {requests: {storage: "0"}}, dataSource: {kind: X, name: ""}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: $NS-v}, spec: {}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: $NS-v}, spec: {capacity: {storage: -1, cpu: 1}, accessModes: [Odd], persistentVolumeReclaimPolicy: Odd, hostPath: {path: "../a", type: Odd}, nfs: {server: "", path: x}}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {foo: 1, pods: -1, cpu: 1500m, "x/y z": 1}, scopes: [Odd, Terminating, NotTerminating, BestEffort]}}
---
{apiVersion: v1, kind: ResourceQuota, metadata: {name: q}, spec: {hard: {pods: 1.5}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In}, {scopeName: BestEffort, operator: In, values: [a]}]}}}
---
{apiVersion: v1, kind: LimitRange, metadata: {name: l}, spec: {limits: [{type: Container, max: {cpu: 1}, min: {cpu: 2}, default: {cpu: 3}, defaultRequest: {cpu: 4}, maxLimitRequestRatio: {cpu: 500m}}, {type: Pod, default: {cpu: 1}}, {type: Pod}, {type: PersistentVolumeClaim}, {type: "odd x"}]}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: p}, spec: {minAvailable: 1, maxUnavailable: 1, unhealthyPodEvictionPolicy: Odd}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: p}, spec: {minAvailable: -1}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: p}, spec: {maxUnavailable: 101%}}
---
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: h}, spec: {minReplicas: 0, maxReplicas: 0, scaleTargetRef: {}, metrics: [{type: Resource}, {type: Odd}, {type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 0}}}]}}
---
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: h}, spec: {minReplicas: 5, maxReplicas: 2, scaleTargetRef: {kind: Deployment, name: "a/b"}, behavior: {scaleDown: {stabilizationWindowSeconds: 4000, policies: [{type: Odd, value: 0, periodSeconds: 0}]}}}}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: $NS-p}, value: 2000000000}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: system-$NS}, value: 2, preemptionPolicy: Odd}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $NS-p}, provisioner: "a b/c", reclaimPolicy: Recycle, volumeBindingMode: Odd, parameters: {"": x}, allowedTopologies: [{matchLabelExpressions: [{key: a, values: []}, {key: a, values: [b, b]}]}]}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $NS-p}}
---
{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: l}, spec: {leaseDurationSeconds: 0, leaseTransitions: -1}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: l}, addressType: Odd, endpoints: [{addresses: []}]}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: l}, addressType: IPv4, ports: [{name: A_, port: 0}, {name: a, protocol: Odd}, {name: a}], endpoints: [{addresses: ["::1", 127.0.0.1, x], hostname: A_, nodeName: "a b"}]}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: l}, subsets: [{addresses: [], ports: [{port: 0}]}, {addresses: [{ip: 127.0.0.1}, {ip: x}], ports: [{port: 1}, {port: 2}]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r}, rules: [{verbs: []}, {verbs: [get], resources: [x]}, {verbs: [get], apiGroups: [""]}, {verbs: [get], nonResourceURLs: [/x]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: $NS-r}, rules: [{verbs: [get], apiGroups: [""], resources: [x], nonResourceURLs: [/x]}, {verbs: [get], nonResourceURLs: [x, "/a*b"]}]}
---
{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: r}, roleRef: {apiGroup: x, kind: Odd, name: ""}, subjects: [{kind: User}, {kind: ServiceAccount, name: "a b"}, {kind: Odd, name: x}, {kind: ServiceAccount, name: a, apiGroup: x, namespace: q}, {kind: Group, name: g, apiGroup: y1}]}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, type: kubernetes.io/tls}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, type: kubernetes.io/basic-auth}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, type: kubernetes.io/ssh-auth}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, type: kubernetes.io/dockerconfigjson, stringData: {.dockerconfigjson: "x"}}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, type: kubernetes.io/service-account-token}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {"a b": x, "..": y1, "..z": q}}
---
{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {a: "%%"}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: s}, data: {a: x}, binaryData: {a: eA==, "b b": eA==}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: A_b}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: a.b}}
---
{apiVersion: v1, kind: ServiceAccount, metadata: {name: a..b}}
---
{apiVersion: v1, kind: Node, metadata: {name: $NS-x}, spec: {podCIDRs: [x], taints: [{key: "", effect: Odd}, {key: a, effect: NoSchedule}, {key: a, effect: NoSchedule}]}}
---
{apiVersion: v1, kind: Event, metadata: {name: e}, involvedObject: {namespace: other}}
E
