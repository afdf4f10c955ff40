# bindings to missing roles, created by a user without the permission to bind
$K create sa low; $K create role give --verb=create,update,patch,get --resource=rolebindings
$K create rolebinding g --role=give --serviceaccount=$NS:low; A="--as=system:serviceaccount:$NS:low"; until_ok 10 $K auth can-i create rolebindings $A
rc $K $A create rolebinding a --role=none --user=x; rc $K $A create rolebinding a --clusterrole=none --user=x
rc $K $A create -f - <<<'{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: b}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: none}, subjects: []}'
rc $K $A create -f - <<<'{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: b}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Odd, name: none}, subjects: [{kind: Odd}]}'
rc $K $A create rolebinding Bad_ --role=give --user=x; rc $K $A create rolebinding again --role=give --user=x; rc $K $A label rolebinding g a=b
rc $K $A patch rolebinding g --type=merge -p '{"subjects":[{"kind":"User","name":"z","apiGroup":"rbac.authorization.k8s.io"}]}'
rc $K $A set subject rolebinding again --user=y; rc $K $A delete rolebinding g
