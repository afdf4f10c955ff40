# resize and ephemeral containers: other fields of the request are ignored; managers of the fields
$K create cm t
$K create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: p, labels: {a: b}}, spec: {schedulerName: none, automountServiceAccountToken: false, containers: [{name: c, image: i, resources: {requests: {cpu: 1}}}, {name: d, image: i}], initContainers: [{name: m, image: i}]}}"
r() { $K get pod p -o json | jq "$1" | $K replace --subresource=resize -f - 2>&1; }
r '.spec.containers|=reverse'; r '.spec.containers|=.[:1]'; r 'del(.spec.initContainers)'; r '.spec.initContainers[0].name="x"'
r '.spec.containers[0].resizePolicy=[{"resourceName":"cpu","restartPolicy":"RestartContainer"}]'
r '.spec.containers[0].resources.requests.cpu="2"|.spec.containers[1].image="j"|.spec.priority=5|.metadata.labels={"c":"d"}'
r '.spec.containers[0].resources.requests={"memory":"1Gi"}'; r '.spec.containers[1].resources.limits={"cpu":"1"}'
$K patch pod p --subresource=resize --field-manager=me -p '{"spec":{"containers":[{"name":"c","resources":{"requests":{"cpu":"3"}}}]}}'
$K patch pod p --subresource=ephemeralcontainers --field-manager=you -p '{"metadata":{"labels":{"e":"f"}},"spec":{"ephemeralContainers":[{"name":"e","image":"i"}]}}' 2>&1
$K get pod p -o json --show-managed-fields | jq -S -c '.metadata.labels,.metadata.generation,(.spec.containers[]|[.name,.image,.resources]),([.metadata.managedFields[]|[.manager,.operation,.subresource]]|sort[])'
$K patch pod p --subresource=status --type=merge -p '{"status":{"observedGeneration":2,"conditions":[{"type":"A","status":"True","observedGeneration":2},{"type":"B","status":"True","observedGeneration":2}]}}'
$K patch pod p --subresource=status --type=merge -p '{"status":{"observedGeneration":null,"conditions":[{"type":"B","status":"False"},{"type":"C","status":"True"}]}}'
$K get pod p -o json | jq -S -c '.status.observedGeneration,(.status.conditions[]|[.type,.status,.observedGeneration])'
$K get cm t -o json | jq '.metadata.deletionTimestamp="2026-01-01T00:00:00Z"|.metadata.deletionGracePeriodSeconds=1' | $K replace -f - 2>&1
$KA create -f - <<<"{apiVersion: v1, kind: Node, metadata: {name: $NS-n, labels: {golden: $NS}}, spec: {externalID: a}}" 2>&1
$KA patch node $NS-n --type=merge -p '{"spec":{"externalID":"b"}}' 2>&1
