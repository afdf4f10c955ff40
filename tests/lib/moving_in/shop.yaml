# SPDX-License-Identifier: Apache-2.0
# The only template of a Helm chart, for shop.py.
apiVersion: v1
kind: Secret
metadata: {name: users}
stringData: {users: "{{ .Values.users }}"}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: orders}
spec:
  storageClassName: local-path
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Delete
  local: {path: "{{ .Values.path }}"}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [m1]}]}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: shop}
spec:
  serviceName: shop
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 1
      nodeSelector: {disk: fast}
      containers:
      - name: shop
        image: "{{ .Values.image }}"
        command: [busybox, httpd, -f, -h, /data]
        env: [{name: REVISION, value: "{{ .Release.Revision }}"}]
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 80}]}
---
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: {name: password}
spec: {basicAuth: {secret: users}}
---
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: {name: digest}
spec: {digestAuth: {secret: users}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: shop
  annotations: {traefik.ingress.kubernetes.io/router.middlewares: default-password@kubernetescrd}
spec:
  ingressClassName: "{{ .Values.class }}"
  rules:
  - host: shop.test
    http: {paths: [{path: /orders, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}
