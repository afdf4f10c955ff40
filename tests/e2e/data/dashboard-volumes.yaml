# A claim whose backups fail for lack of a bucket, and the record of its interrupted move.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: saved, annotations: {tripod.io/backup: 24h}}
provisioner: kubernetes.io/no-provisioner
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: orders}
spec: {capacity: {storage: 1Mi}, accessModes: [ReadWriteOnce], storageClassName: saved, csi: {driver: example.test, volumeHandle: orders}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: orders, annotations: {tripod.io/backup-status: '{"last": {"time": "2020-01-01T00:00:00Z"}}'}}
spec: {accessModes: [ReadWriteOnce], storageClassName: saved, volumeName: orders, resources: {requests: {storage: 1Mi}}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: tripod-new-orders
  annotations:
    tripod.io/replacement: '{"namespace": "default", "claim": "orders", "phase": "filling", "command": "tripod volumes move orders --class replicated"}'
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}
  validations: [{expression: "true"}]
