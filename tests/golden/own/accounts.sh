# objects that controllers create: service accounts and their tokens, the root CA, aggregated roles, signed certificates
# timeout: 120
until_has() { until_ok 10 sh -c "$K get $1 -o json | jq -en 'input | $2'"; }
$K get sa default -o json | jq -S 'del(.metadata.uid,.metadata.resourceVersion)'; $K get cm kube-root-ca.crt -o json | jq -S 'del(.metadata.uid,.metadata.resourceVersion)|.data|=keys'
$K delete sa default; until_ok 10 $K get sa default; $K patch cm kube-root-ca.crt --type=merge -p '{"data":{"ca.crt":"x","more":"y"}}'; until_has cm/kube-root-ca.crt '.data.more|not'; $K get cm kube-root-ca.crt -o json | jq -S .data; $K delete cm kube-root-ca.crt; until_ok 10 $K get cm kube-root-ca.crt
$K create sa bot; secret() { echo '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"'$1'","annotations":{"kubernetes.io/service-account.name":"'$2'"}},"type":"kubernetes.io/service-account-token"}' | $K create -f -; }
secret tok bot; secret lost nobody; until_has secret/tok .data.token; until_eq 10 '' $K get secret lost --ignore-not-found -o name
$K get secret tok -o json | jq -S '[(.data|keys),(.data.namespace|@base64d),.metadata.annotations,.metadata.labels,.type]'
t=$($K get secret tok -o json | jq -r '.data.token|@base64d'); echo $t | cut -d. -f2 | tr _- /+ | base64 -d 2>/dev/null; echo; echo $t | cut -d. -f1 | tr _- /+ | base64 -d 2>/dev/null | jq -c 'keys'
s=$($KA config view --minify --raw -o 'jsonpath={.clusters[0].cluster.server}'); curl -sSk -H "Authorization: Bearer $t" $s/api/v1/namespaces/$NS/pods | jq -r .message
$K delete sa bot; until_eq 10 '' $K get secret tok --ignore-not-found -o name
role() { echo '{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRole","metadata":{"name":"'$NS-$1'","labels":{"golden":"'$NS'"'$2'}}'$3'}' | $KA create -f -; }
rules() { $KA get clusterrole $NS-sum -o json | jq -S -c .rules; }
role sum '' ',"aggregationRule":{"clusterRoleSelectors":[{"matchLabels":{"agg":"'$NS'"}}]},"rules":[{"apiGroups":[""],"resources":["x"],"verbs":["get"]}]'; role p2 ',"agg":"'$NS'"' ',"rules":[{"apiGroups":[""],"resources":["pods"],"verbs":["get"]}]'; role p1 ',"agg":"'$NS'"' ',"rules":[{"apiGroups":["apps"],"resources":["pods"],"verbs":["get"]},{"apiGroups":[""],"resources":["pods"],"verbs":["get"]}]'
until_eq 10 2 sh -c "$KA get clusterrole $NS-sum -o json | jq '.rules|length'"; rules; $KA delete clusterrole $NS-p1; until_eq 10 1 sh -c "$KA get clusterrole $NS-sum -o json | jq '.rules|length'"; rules
openssl req -new -newkey rsa:2048 -nodes -keyout k.pem -subj "/O=some/CN=user" -out r.pem 2>/dev/null
csr() { echo '{"apiVersion":"certificates.k8s.io/v1","kind":"CertificateSigningRequest","metadata":{"name":"'$NS-$1'","labels":{"golden":"'$NS'"}},"spec":{"request":"'$(base64 -w0 r.pem)'","signerName":"'$2'","usages":['$3'],"expirationSeconds":3600}}' | $KA create -f -; }
state() { $KA get csr $NS-$1 -o json | jq -S -c '[(.status|del(.certificate)),(.status.certificate!=null)]'; }
csr ok kubernetes.io/kube-apiserver-client '"client auth","digital signature"'; state ok; $KA certificate approve $NS-ok; until_ok 10 sh -c "$KA get csr $NS-ok -o json | jq -en 'input | .status.certificate'"; state ok
$KA get csr $NS-ok -o 'jsonpath={.status.certificate}' | base64 -d >c.pem; openssl x509 -in c.pem -noout -subject; for i in keyUsage extendedKeyUsage basicConstraints; do openssl x509 -in c.pem -noout -ext $i; done
csr use kubernetes.io/kube-apiserver-client '"server auth"'; $KA certificate approve $NS-use; csr node kubernetes.io/kubelet-serving '"server auth"'; $KA certificate approve $NS-node
for i in use node; do until_ok 10 $KA wait --for=condition=Failed csr/$NS-$i --timeout=1s; state $i; done
csr other example.com/x '"client auth"'; $KA certificate approve $NS-other; $KA certificate deny $NS-other; csr old kubernetes.io/legacy-unknown '"client auth"'
$KA get csr -l golden=$NS --no-headers | awk '{print $1,$3,$4,$NF}'; $KA delete csr -l golden=$NS | wc -l
