# validation errors of kinds that are not stored (reviews, bindings), and of some stored ones
try() { # body
  say "$1"
  $K create --validate=false --dry-run=server -o name -f - <<<"$1"
}
review() { try "{apiVersion: authorization.k8s.io/v1, kind: ${2:-SubjectAccessReview}, spec: {$1}}"; }
review ''
review '' SelfSubjectAccessReview
review 'user: a, resourceAttributes: {verb: get}, nonResourceAttributes: {path: /}'
review 'user: a, resourceAttributes: {verb: get, fieldSelector: {}, labelSelector: {rawSelector: "a=b", requirements: [{key: a, operator: Odd}]}}'
review 'user: a, resourceAttributes: {verb: get, fieldSelector: {requirements: [{}, {key: a, operator: In}, {key: a, operator: Exists, values: [a]}, {key: a, operator: Odd}]}}'
review 'user: a, resourceAttributes: {verb: get, labelSelector: {requirements: [{key: a, operator: In}, {key: "a b", operator: Exists, values: [" "]}, {key: a, operator: Odd}]}}'
review 'user: a, nonResourceAttributes: {path: /}' LocalSubjectAccessReview
try '{apiVersion: v1, kind: Binding, metadata: {name: none}}'
try '{apiVersion: v1, kind: Binding, metadata: {name: none}, target: {kind: Odd}}'
try '{apiVersion: v1, kind: Binding, metadata: {name: none}, target: {name: x}}'
csr() { try "{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: $NS-x}, spec: {$1}}"; }
csr ''
csr 'request: YQ==, signerName: "A.b/c d", usages: [client auth, client auth, odd]'
scaler() { try "{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: x}, spec: {$1}}"; }
scaler 'maxReplicas: 2, scaleTargetRef: {kind: A, name: b}'
scaler 'maxReplicas: 2, minReplicas: 0, scaleTargetRef: {kind: A, name: b, apiVersion: a/b}'
scaler 'maxReplicas: 2, scaleTargetRef: {kind: A, name: b, apiVersion: a/b}, metrics: [{type: Object, object: {metric: {name: a}, target: {type: Value, value: 1}, describedObject: {kind: A, name: b}}}]'
try '{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: x}, handler: a, scheduling: {tolerations: [{key: a, operator: X}, {key: a, operator: Exists}, {key: a, operator: Exists}]}}'
try '{apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, metadata: {name: x}, spec: {cidrs: [a, b, c]}}'
try '{apiVersion: v1, kind: Service, metadata: {name: s}, spec: {ports: [{port: 0}], clusterIP: 1.2.3.4.5, sessionAffinity: Odd}}'
