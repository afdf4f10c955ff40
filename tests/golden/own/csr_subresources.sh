# authorization for the subresources of a CertificateSigningRequest, and validation of its certificate
openssl req -new -newkey rsa:2048 -nodes -keyout key -subj /CN=joe/O=dev -out request 2>/dev/null
openssl req -x509 -key key -subj /CN=a -out a 2>/dev/null
openssl req -x509 -key key -subj /CN=b -out b 2>/dev/null
$K create -f - <<X
{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {name: $NS-a, labels: {golden: $NS}},
spec: {request: $(base64 -w0 request), signerName: example.com/x, usages: [client auth]}}
X
owners() { $K get csr $NS-a -o json --show-managed-fields | jq -c '[.metadata.managedFields[]|[.manager,.subresource,.fieldsV1]]|sort[]'; }
write() { say "$*"; $K patch csr $NS-a --subresource=$1 --type=merge -p "$2"; }
say the spec stays
$K patch csr $NS-a --type=merge -p '{"spec":{"usages":["server auth"]}}'
$K certificate approve $NS-a
owners
write approval '{"spec":{"usages":["server auth"]},"status":{"certificate":"YQ==","conditions":[{"type":"Approved","status":"True"},{"type":"Q","status":"False"}]}}'
write status '{"status":{"conditions":[{"type":"Denied","status":"True"}]}}'
sign() { say "$1"; $K patch csr $NS-a --subresource=status --type=merge -p "{\"status\":{\"certificate\":\"$(base64 -w0)\"}}"; }
sign text <<<a
sign 'a key' <key
sign 'a key after a certificate' < <(cat a key)
sign 'no certificate inside' < <(printf -- '-----BEGIN CERTIFICATE-----\nYQ==\n-----END CERTIFICATE-----\n')
sign headers < <(echo '-----BEGIN CERTIFICATE-----'; printf 'a: b\n\n'; tail -n +2 a)
sign 'two certificates' < <(cat a b)
sign 'the same' < <(cat a b)
sign another <b
owners
write status '{"status":{"certificate":null}}'
$K delete csr $NS-a
