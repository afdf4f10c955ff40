# addresses and ports of services: requests that cannot be allocated
try() { # spec, name
  say "$1"
  $K create --validate=false -o name -f - <<<"{apiVersion: v1, kind: Service, metadata: {name: ${2:-x}}, spec: {$1}}"
}
change() {
  say "$*"
  $K patch svc $1 --type merge -p "{\"spec\":{$2}}"
}
try 'clusterIP: 10.96.0.1, ports: [{port: 0}]'
try 'clusterIP: 1.2.3.4, ports: [{port: 0}]'
try 'clusterIP: None, clusterIPs: [None, 1.2.3.4], ports: [{port: 5}]'
try 'ipFamilies: [IPv6], ports: [{port: 0}]'
try 'ipFamilyPolicy: RequireDualStack, ports: [{port: 0}]'
try 'clusterIPs: [10.96.9.9, 10.96.9.8], clusterIP: 10.96.9.9, ports: [{port: 5}]'
try 'type: NodePort, ports: [{port: 5, nodePort: 5}]'
try 'type: NodePort, ports: [{port: 5, nodePort: 32321}, {port: 6, nodePort: 32321}]'
try 'type: NodePort, ports: [{port: 5, nodePort: 32321}]' a1
try 'type: NodePort, ports: [{port: 0, nodePort: 32321}]'
try 'ports: [{port: 5}]' a2
change a2 '"clusterIP":"10.96.0.1","clusterIPs":["10.96.0.1"]'
change a2 '"type":"NodePort","ports":[{"port":5,"nodePort":32321}]'
change a2 '"type":"ExternalName","externalName":"a.b"'
change a2 '"type":"ClusterIP","clusterIP":"10.96.0.1","clusterIPs":["10.96.0.1"]'
change a2 '"type":"ClusterIP","clusterIP":"None","clusterIPs":["None"]'
change a2 '"clusterIP":"10.96.77.9","clusterIPs":["10.96.77.9"]'
change a1 '"ipFamilyPolicy":"RequireDualStack"'
change a1 '"type":"LoadBalancer","externalTrafficPolicy":"Local","healthCheckNodePort":32321'
