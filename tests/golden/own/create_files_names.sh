# create and delete by files: several documents, lists, directories, generateName, partial failures
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n---\n# nothing\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\n' > m.yaml
rc $K create -f m.yaml; rc $K create -f m.yaml -o name; mkdir -p d/e
printf '{"apiVersion":"v1","kind":"List","items":[{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"l1"}},{"apiVersion":"v1","kind":"Secret","metadata":{"name":"l2"}}]}' > d/l.json
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: deep}\n' > d/e/x.yml; echo junk > d/note.txt; rc $K create -f d; rc $K create -f d -R
rc $K get -f d -R -o name; rc $K delete -f d -R; rc $K delete -f d; rc $K delete -f d --ignore-not-found
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {generateName: gen-}\n' > g.yaml; $K create -f g.yaml; $K create -f g.yaml -o name
rc $K apply -f g.yaml; rc $K delete -f g.yaml; rc $K create -f g.yaml --dry-run=server; rc $K create -f g.yaml --dry-run=client
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: s, namespace: %s}\n' $NS > s.yaml; $KA create -f s.yaml --save-config
$K get cm s -o json | jq -S .metadata.annotations; rc $KA create -f s.yaml; rc $K create -f s.yaml -f m.yaml
cat s.yaml | rc $K create -f - -o yaml --dry-run=client
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: s, uid: abc, resourceVersion: "5"}\n' | rc $K create -f -
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: s5, resourceVersion: "5"}\n' | rc $K create -f -
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: s6, selfLink: x, generation: 7, uid: abc, creationTimestamp: "2001-01-01T00:00:00Z", deletionTimestamp: "2001-01-01T00:00:00Z", deletionGracePeriodSeconds: 3}\n' | $K create -o json -f - | jq -S -c '.metadata|[.uid=="abc",.generation,.selfLink,.deletionTimestamp,.deletionGracePeriodSeconds,(.creationTimestamp|startswith("2001"))]'
rc $K create --raw /api/v1/namespaces/$NS/configmaps -f s.yaml | head -c 300
rc $K create --raw=/api/v1/namespaces/$NS/configmaps -f <(echo '{"metadata":{"name":"raw"}}') | jq -c '[.kind,.metadata.name]'
rc $K replace --raw /api/v1/namespaces/$NS/configmaps/raw -f <(echo '{"metadata":{"name":"raw"},"data":{"a":"b"}}') | jq -c .data
rc $K delete --raw /api/v1/namespaces/$NS/configmaps/raw | jq -S -c 'del(.details.uid)'; rc $K delete --raw /api/v1/namespaces/$NS/configmaps/raw
