# a service through its types: what the server allocates, keeps and releases
s() { $K get svc $1 -o json | jq -S -c '[(.spec|del(.clusterIP,.clusterIPs)|(.ports[]|select(.nodePort)).nodePort=1),.status]' | sed 's/"healthCheckNodePort":[0-9]*/"healthCheckNodePort":1/'; }
$K create service clusterip a --tcp=80
$K patch svc a -p '{"spec":{"type":"NodePort"}}'; s a
$K patch svc a -p '{"spec":{"type":"LoadBalancer","externalTrafficPolicy":"Local"}}'; s a; $K get svc a
$K patch svc a --subresource=status --type=merge -p '{"status":{"loadBalancer":{"ingress":[{"ip":"203.0.113.9"},{"hostname":"lb.example.com"}]}}}'
$K get svc a -o wide; s a
$K patch svc a -p '{"spec":{"type":"ClusterIP"}}'; s a
$K patch svc a -p '{"spec":{"type":"ExternalName","externalName":"a.b"}}'; s a
$K patch svc a --type=merge -p '{"spec":{"type":"ClusterIP","externalName":null}}'; s a
rc $K patch svc a -p '{"spec":{"externalTrafficPolicy":"Local"}}'
