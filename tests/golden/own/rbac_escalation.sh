# privilege escalation: roles and bindings created by a user with few permissions
until_ok 10 $K get serviceaccount default
$K create role r --verb=create,update,patch,get,list --resource=roles,rolebindings,configmaps
$K create rolebinding r --role=r --user=$NS-jane
J="$K --as=$NS-jane"
until_ok 10 $J get roles
rc $J create rolebinding r3 --role=none --user=x
rc $J create rolebinding r3 --clusterrole=none --user=x
rc $J create -f - <<<'{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: q}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Odd, name: r}}'
rc $J create -f - <<<'{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: q}, rules: [{verbs: [get], apiGroups: [""], resources: [pods, configmaps], resourceNames: [a]}]}'
rc $J create role r2 --verb=get --resource=configmaps
rc $J create rolebinding r2 --role=r --user=x
rc $J create rolebinding r4 --clusterrole=system:basic-user --user=x
rc $J patch role r --type json -p '[{"op":"add","path":"/rules/-","value":{"verbs":["*"],"apiGroups":["*"],"resources":["*"]}}]'
rc $J delete role r2
