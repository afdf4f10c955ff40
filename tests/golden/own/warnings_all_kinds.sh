# warnings about valid but probably unintended fields, by kind
try() { # body, output
  say "$1"
  $K create --validate=false --dry-run=server -o "${2:-name}" -f - <<<"$1"
}
for source in 'photonPersistentDisk: {pdID: a}' 'scaleIO: {gateway: a, system: b, secretRef: {name: c, namespace: d}, volumeName: d}' 'flocker: {datasetName: a}' \
  'storageos: {volumeName: a}' 'glusterfs: {endpoints: a, path: b}' 'cephfs: {monitors: [a]}' 'rbd: {monitors: [a], image: b}' 'cinder: {volumeID: a}'; do
  try "{apiVersion: v1, kind: PersistentVolume, metadata: {name: a}, spec: {capacity: {storage: 1}, accessModes: [ReadWriteOnce], $source}}"
done
pod() { # spec, container, annotations
  try "{apiVersion: v1, kind: Pod, metadata: {name: p, annotations: {$3}}, spec: {$1 containers: [{name: c, image: i${2:+, $2}}]}}" \
    'jsonpath={.spec.terminationGracePeriodSeconds}{.spec.containers[0].securityContext}{"\n"}'
}
armor=container.apparmor.security.beta.kubernetes.io
pod 'terminationGracePeriodSeconds: -1,'
pod '' '' 'seccomp.security.alpha.kubernetes.io/pod: runtime/default, container.seccomp.security.alpha.kubernetes.io/c: runtime/default'
pod 'hostAliases: [{ip: "2001:DB8::1", hostnames: [a]}], dnsConfig: {nameservers: ["2001:DB8::1"]},'
pod 'overhead: {memory: 1.5},'
pod 'volumes: [{name: a, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1.5}}}}}}],'
pod '' 'securityContext: {appArmorProfile: {type: Unconfined}}' "$armor/c: unconfined"
pod '' '' "$armor/c: localhost/x"
pod '' '' "$armor/c: odd"
pod 'securityContext: {appArmorProfile: {type: RuntimeDefault}},' '' "$armor/c: runtime/default"
try "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b},
  annotations: {$armor/c: unconfined, seccomp.security.alpha.kubernetes.io/pod: runtime/default}},
  spec: {terminationGracePeriodSeconds: -1, nodeSelector: {node-role.kubernetes.io/master: ''}, containers: [{name: c, image: i}]}}}}"
try '{apiVersion: v1, kind: Node, metadata: {name: a}, spec: {externalID: x, podCIDRs: ["2001:DB8::/64"]}}'
try '{apiVersion: v1, kind: Endpoints, metadata: {name: x}, subsets: [{addresses: [{ip: "2001:DB8::1"}]}]}'
try '{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: a}, spec: {podSelector: {}, egress: [{to: [{ipBlock: {cidr: "2001:DB8::/32", except: ["2001:DB8:1::/48"]}}]}]}}'
try '{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {type: LoadBalancer, loadBalancerIP: "::ffff:1.2.3.4", loadBalancerSourceRanges: ["2001:DB8::/64"], ports: [{port: 5}]}}'
try '{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {externalName: a.b, sessionAffinity: ClientIP, clusterIP: None, loadBalancerIP: 1.2.3.4, ports: [{port: 5}]}}'
try '{apiVersion: storage.k8s.io/v1, kind: CSIStorageCapacity, metadata: {name: x}, storageClassName: a,
  nodeTopology: {matchLabels: {beta.kubernetes.io/os: x}, matchExpressions: [{key: beta.kubernetes.io/arch, operator: Exists}]}}'
try '{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: a}, provisioner: x, allowedTopologies: [{matchLabelExpressions: [{key: failure-domain.beta.kubernetes.io/zone, values: [a]}]}]}'
try '{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: a}, handler: a, scheduling: {nodeSelector: {beta.kubernetes.io/os: x}}}'
