# deleting a pod again: its period only gets shorter; a dry-run eviction checks the budget; name conflicts
api_login; U=/api/v1/namespaces/$NS; J='Content-Type: application/json'
$KA create -f - <<<"{apiVersion: v1, kind: Node, metadata: {name: $NS-n, labels: {golden: $NS}}}"
p() { $K create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1, labels: {a: b}, finalizers: [$2]}, spec: {nodeName: $NS-n, terminationGracePeriodSeconds: 100, automountServiceAccountToken: false, containers: [{name: c, image: i}]}}"; }
p one; p two example.com/f
d() { kcurl "$U/pods/$1" -X DELETE | jq -c 'if .kind=="Status" then .message else [.metadata.deletionGracePeriodSeconds,.metadata.generation,.metadata.finalizers] end'; }
left() { $K get pod $1 -o json | jq '.metadata|(.deletionTimestamp|fromdate)-$t' --argjson t $T; }
d one; T=$($K get pod one -o json | jq '.metadata.deletionTimestamp|fromdate'); d one; left one; d 'one?gracePeriodSeconds=200'; left one
d 'one?gracePeriodSeconds=40'; left one; sleep 2; d 'one?gracePeriodSeconds=-5'; d 'one?gracePeriodSeconds=1'; d 'one?propagationPolicy=Foreground'
d 'one?gracePeriodSeconds=0'; $K get pod one; d two; d 'two?gracePeriodSeconds=0'; d two
$K create -f - <<<'{apiVersion: v1, kind: Pod, metadata: {name: two}, spec: {containers: [{name: c, image: i}]}}' 2>&1
$K patch pod two --type=merge -p '{"metadata":{"finalizers":null}}'; $K get pods
p three; $K patch pod three --subresource=status --type=merge -p '{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}'
$K create pdb b --selector=a=b --min-available=1; until_eq 20 1 $K get pdb b -o 'jsonpath={.status.observedGeneration}'
kcurl $U/pods/three/eviction -X POST -H "$J" -d '{"metadata":{"name":"three"},"deleteOptions":{"dryRun":["All"]}}' | jq -S -c 'del(.metadata)'
$K create deployment x --image=i --replicas=0; $K patch deployment x --type=merge -p '{"metadata":{"finalizers":["example.com/f"]}}'
kcurl /apis/apps/v1/namespaces/$NS/deployments -X POST -H "$J" -d '{"metadata":{"name":"x","generateName":"x"},"spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}' | jq -S -c .
$K delete deployment x --wait=false; $K create deployment x --image=i 2>&1
$K patch deployment x --type=merge -p '{"metadata":{"finalizers":null}}'; $K delete pod three --grace-period=0 --force 2>&1
