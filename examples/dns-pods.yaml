# DNS pods for clusters whose network provider enforces policies that select `k8s-app: kube-dns`.
# They pass each query to the server of their node. docs/reference/network.md has the steps.
apiVersion: v1
kind: ConfigMap
metadata:
  name: dns-pods
  namespace: kube-system
data:
  Corefile: |
    .:53 {
        errors
        health {
            lameduck 5s
        }
        forward . [{$NODE_ADDRESS}]:10253
    }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dns-pods
  namespace: kube-system
spec:
  replicas: 2
  selector:
    matchLabels: {k8s-app: kube-dns}
  template:
    metadata:
      labels: {k8s-app: kube-dns}
    spec:
      priorityClassName: system-cluster-critical
      automountServiceAccountToken: false
      nodeSelector: {tripod.io/dns-endpoint: "true"}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {k8s-app: kube-dns}
      containers:
        - name: coredns
          image: registry.k8s.io/coredns/coredns:v1.14.2
          args: [-conf, /etc/coredns/Corefile]
          env:
            - name: NODE_ADDRESS
              valueFrom:
                fieldRef: {fieldPath: status.hostIP}
          ports:
            - {name: dns, containerPort: 53, protocol: UDP}
            - {name: dns-tcp, containerPort: 53}
          readinessProbe:
            httpGet: {path: /health, port: 8080}
          resources:
            requests: {cpu: 50m, memory: 50Mi}
          securityContext:
            readOnlyRootFilesystem: true
            capabilities: {add: [NET_BIND_SERVICE], drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/coredns}
      volumes:
        - name: config
          configMap: {name: dns-pods}
