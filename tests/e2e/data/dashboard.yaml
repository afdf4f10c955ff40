# What tests/e2e/check/dashboard.py looks at: four pods fail, each in its own way.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: reader, namespace: shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: editor, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{kind: ServiceAccount, name: default, namespace: shop}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: reader}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: reader, namespace: shop}]
---
apiVersion: v1
kind: Secret
metadata: {name: login, namespace: shop}
stringData: {password: "sésame <b>"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: shop}
data: {colour: turquoise}
---
apiVersion: v1
kind: Pod
metadata: {name: crashes, namespace: shop}
spec:
  containers: [{name: c, image: busybox, imagePullPolicy: Never, command: [sh, -c, 'printf "\033[31mpanic\033[0m: no database\n"; exit 7']}]
---
apiVersion: v1
kind: Pod
metadata: {name: lacks-a-secret, namespace: shop}
spec:
  containers: [{name: c, image: busybox, imagePullPolicy: Never, envFrom: [{secretRef: {name: nowhere}}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: init-fails, namespace: shop}
spec:
  initContainers: [{name: schema, image: busybox, imagePullPolicy: Never, command: [sh, -c, 'echo table exists; exit 1'], resources: {requests: {cpu: 50m}}}]
  containers: [{name: c, image: busybox, imagePullPolicy: Never, resources: {requests: {cpu: 10m}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: unready, namespace: shop, labels: {app: shop}}
spec:
  terminationGracePeriodSeconds: 0
  volumes: [{name: settings, configMap: {name: settings}}, {name: scratch, emptyDir: {}}]
  containers:
  - name: c
    image: busybox
    imagePullPolicy: Never
    command: [sleep, 1d]
    readinessProbe: {exec: {command: ["false"]}}
    resources: {requests: {cpu: 20m}, limits: {memory: 48Mi}}
    env: [{name: GREETING, value: <b>hi</b>}, {name: PASSWORD, valueFrom: {secretKeyRef: {name: login, key: password}}}]
    volumeMounts: [{name: settings, mountPath: /settings, readOnly: true}, {name: scratch, mountPath: /scratch}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: uploads, namespace: shop}
spec: {accessModes: [ReadWriteOnce], storageClassName: none, resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: shop}
spec:
  ingressClassName: none
  rules: [{host: shop.example.test, http: {paths: [{path: /cart, pathType: Prefix, backend: {service: {name: shop, port: {name: http}}}}]}}]
---
apiVersion: v1
kind: Event
metadata: {name: elections, namespace: kube-system}
involvedObject: {apiVersion: coordination.k8s.io/v1, kind: Lease, name: kube-controller-manager, namespace: kube-system}
reason: LeaderElection
message: master-9 became leader
count: 3000
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: archive}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteOnce]
  local: {path: /nonexistent}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [agent-1]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: archive, namespace: shop}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", volumeName: archive, resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: without-copies}
spec: {capacity: {storage: 16Mi}, accessModes: [ReadWriteOnce], csi: {driver: replicated.tripod.io, volumeHandle: without-copies}}
---
apiVersion: tripod.io/v1
kind: ReplicatedVolume
metadata: {name: without-copies}
spec: {bytes: 16777216}
