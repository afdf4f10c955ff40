# immutable fields of each kind
p() { rc $K patch "$@"; }
$K create deployment d --image=i --replicas=0
$K create service clusterip s --tcp=80
$K create job j --image=i --dry-run=client -o json | jq '.spec.suspend=true' | $K create -f -
$K create cronjob cj --image=i --schedule='@yearly'
$K create secret generic g --from-literal=a=b
$K create role r --verb=get --resource=pods
$K create rolebinding rb --role=r --user=u
$K create -f - <<E
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: sts}, spec: {replicas: 0, serviceName: s, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: i}]}}, volumeClaimTemplates: [{metadata: {name: v}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}
---
{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: ds}, spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {nodeSelector: {golden: nowhere}, containers: [{name: c, image: i}]}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: pvc}, spec: {accessModes: [ReadWriteOnce], storageClassName: x, resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: im}, immutable: true, data: {a: b}}
---
{apiVersion: v1, kind: Secret, metadata: {name: ims}, immutable: true, data: {a: eA==}}
---
{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ing}, spec: {defaultBackend: {service: {name: s, port: {number: 80}}}}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: es}, addressType: IPv4, endpoints: []}
E
p sts sts -p '{"spec":{"serviceName":"z"}}'
p sts sts -p '{"spec":{"selector":{"matchLabels":{"a":"c"}},"template":{"metadata":{"labels":{"a":"c"}}}}}'
p sts sts --type=merge -p '{"spec":{"volumeClaimTemplates":null}}'
p sts sts -p '{"spec":{"podManagementPolicy":"Parallel"}}'
p sts sts -p '{"spec":{"revisionHistoryLimit":3}}'
p ds ds -p '{"spec":{"selector":{"matchLabels":{"a":"c"}},"template":{"metadata":{"labels":{"a":"c"}}}}}'
p job j -p '{"spec":{"completions":3}}'
p job j -p '{"spec":{"completionMode":"Indexed"}}'
p job j -p '{"spec":{"template":{"spec":{"containers":[{"name":"j","image":"x"}]}}}}'
p job j -p '{"spec":{"template":{"spec":{"nodeSelector":{"a":"b"}}}}}'
p job j -p '{"spec":{"selector":{"matchLabels":{"a":"b"}}}}'
p job j -p '{"spec":{"manualSelector":true}}'
p job j -p '{"spec":{"parallelism":3}}'
p job j -p '{"spec":{"backoffLimit":3}}'
p job j -p '{"spec":{"podReplacementPolicy":"Failed"}}'
p secret g --type=merge -p '{"type":"x"}'
p secret ims --type=merge -p '{"data":{"a":"eQ=="}}'
p secret ims --type=merge -p '{"immutable":false}'
p cm im --type=merge -p '{"data":{"a":"c"}}'
p cm im --type=merge -p '{"binaryData":{"b":"eA=="}}'
p rolebinding rb --type=merge -p '{"roleRef":{"name":"other"}}'
p svc s --type=merge -p '{"spec":{"clusterIP":"10.96.1.1"}}'
p svc s --type=merge -p '{"spec":{"clusterIP":""}}'
p svc s --type=merge -p '{"spec":{"clusterIP":"None"}}'
p svc s --type=merge -p '{"spec":{"clusterIPs":["10.96.1.1"]}}'
p svc s --type=merge -p '{"spec":{"ipFamilies":["IPv6"]}}'
p svc s --type=merge -p '{"spec":{"ports":[]}}'
p svc s --type=merge -p '{"spec":{"type":"ExternalName"}}'
p svc s --type=merge -p '{"spec":{"type":"ExternalName","externalName":"a.b"}}'
$K get svc s -o json | jq -S -c .spec
p svc s --type=merge -p '{"spec":{"type":"ClusterIP","externalName":null}}'
$K get svc s -o json | jq -S -c '.spec|del(.clusterIP,.clusterIPs)'
p pvc pvc --type=merge -p '{"spec":{"storageClassName":"y1"}}' 2>&1 | head -3
p pvc pvc --type=merge -p '{"spec":{"accessModes":["ReadOnlyMany"]}}' 2>&1 | head -3
p endpointslice es --type=merge -p '{"addressType":"IPv6"}'
p ns $NS --type=merge -p '{"metadata":{"labels":{"kubernetes.io/metadata.name":"x"}}}'
$KA get ns $NS --show-labels
$KA create -f - <<E
{"apiVersion":"storage.k8s.io/v1","kind":"StorageClass","metadata":{"name":"$NS","labels":{"golden":"$NS"}},"provisioner":"p"}
{"apiVersion":"scheduling.k8s.io/v1","kind":"PriorityClass","metadata":{"name":"$NS","labels":{"golden":"$NS"}},"value":3}
{"apiVersion":"node.k8s.io/v1","kind":"RuntimeClass","metadata":{"name":"$NS","labels":{"golden":"$NS"}},"handler":"h"}
{"apiVersion":"networking.k8s.io/v1","kind":"IngressClass","metadata":{"name":"$NS","labels":{"golden":"$NS"}},"spec":{"controller":"a.b/c"}}
{"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":"$NS","labels":{"golden":"$NS"}},"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],"hostPath":{"path":"/x"}}}
{"apiVersion":"v1","kind":"Node","metadata":{"name":"$NS","labels":{"golden":"$NS"}},"spec":{"podCIDR":"198.51.100.0/24","providerID":"a"}}
E
p sc $NS --type=merge -p '{"provisioner":"q"}'
p sc $NS --type=merge -p '{"parameters":{"a":"q"}}'
p sc $NS --type=merge -p '{"reclaimPolicy":"Retain"}'
p sc $NS --type=merge -p '{"volumeBindingMode":"WaitForFirstConsumer"}'
p sc $NS --type=merge -p '{"allowVolumeExpansion":true}'
p pc $NS --type=merge -p '{"value":5}'
p pc $NS --type=merge -p '{"preemptionPolicy":"Never"}'
p pc $NS --type=merge -p '{"globalDefault":false,"description":"x"}'
p runtimeclass $NS --type=merge -p '{"handler":"g"}'
p ingressclass $NS --type=merge -p '{"spec":{"controller":"a.b/d"}}'
p pv $NS --type=merge -p '{"spec":{"hostPath":{"path":"/y"}}}' 2>&1 | head -3
p pv $NS --type=merge -p '{"spec":{"volumeMode":"Block"}}'
p pv $NS --type=merge -p '{"spec":{"capacity":{"storage":"3Gi"}}}'
p node $NS --type=merge -p '{"spec":{"podCIDR":"198.51.101.0/24"}}'
p node $NS --type=merge -p '{"spec":{"providerID":"b"}}'
p node $NS --type=merge -p '{"spec":{"unschedulable":true}}'
