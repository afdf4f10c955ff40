# NFS-Ganesha on a replicated claim, and the ReadWriteMany volume "shared" that it serves.
# docs/applications/shared-volumes.md explains the image and the addresses.
apiVersion: v1
kind: Namespace
metadata:
  name: nfs
  labels: {pod-security.kubernetes.io/enforce: privileged} # For the server's capabilities.
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: nfs-server}
provisioner: replicated.tripod.io
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
reclaimPolicy: Retain
# Ganesha does not sync directories. Without this option, a power cut could undo a rename that was
# acknowledged, or lose the record of a client.
mountOptions: [dirsync]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: server, namespace: nfs}
data:
  ganesha.conf: |
    NFS_CORE_PARAM {
      Protocols = 4;
      Enable_UDP = false;
      Enable_NLM = false;
      Enable_RQUOTA = false;
    }
    NFSv4 {
      Minor_Versions = 1, 2;
      Only_Numeric_Owners = true;
      UseGetpwnam = true; # Numeric owners need no libnfsidmap.
      # The list of clients that may reclaim their open files and locks from the next server.
      RecoveryRoot = /volume/recovery;
    }
    NFS_KRB5 {
      Active_krb5 = false;
    }
    EXPORT {
      Export_Id = 1;
      Path = /volume/shared;
      Pseudo = /shared;
      Protocols = 4;
      Access_Type = RW;
      SecType = sys;
      Squash = no_root_squash;
      FSAL {
        Name = VFS;
      }
    }
---
# Clients recognize the server by its host name, which a StatefulSet keeps.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: server, namespace: nfs}
spec:
  selector: {matchLabels: {app: nfs}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      storageClassName: nfs-server
      accessModes: [ReadWriteOncePod]
      resources: {requests: {storage: 1Gi}}
  template:
    metadata: {labels: {app: nfs}}
    spec:
      automountServiceAccountToken: false
      priorityClassName: system-cluster-critical # At a shutdown, its clients stop first.
      # Ganesha returns locks only to a client with the same name and address. A node has another
      # address towards its own pods, so this rule in the pod gives all clients the same one.
      initContainers:
      - name: one-address
        image: nfs-ganesha:1
        command:
        - /usr/sbin/nft
        - |
          add table ip nfs
          add chain ip nfs input { type nat hook input priority 100; }
          add rule ip nfs input tcp dport 2049 snat to 192.0.2.1
        securityContext: {capabilities: {add: [NET_ADMIN]}}
      containers:
      - name: ganesha
        image: nfs-ganesha:1
        command:
        - sh
        - -ec
        - |
          mkdir -p -m 777 /volume/shared
          exec ganesha.nfsd -F -x -L STDOUT -f /config/ganesha.conf -p /tmp/ganesha.pid
        securityContext:
          # To open files by their handles, and to serve its own node when memory is short.
          capabilities: {add: [DAC_READ_SEARCH, SYS_RESOURCE]}
        readinessProbe: {tcpSocket: {port: 2049}, periodSeconds: 5}
        volumeMounts:
        - {name: data, mountPath: /volume}
        - {name: config, mountPath: /config}
      volumes:
      - {name: config, configMap: {name: server}}
---
apiVersion: v1
kind: Service
metadata: {name: server, namespace: nfs}
spec:
  clusterIP: 10.96.0.49 # Nodes mount the volume, and they do not resolve the names of Services.
  selector: {app: nfs}
  ports: [{name: nfs, port: 2049}]
---
# The server trusts every client, so only nodes may connect, and no pods.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: server, namespace: nfs}
spec:
  podSelector: {matchLabels: {app: nfs}}
  ingress:
  - from: [{ipBlock: {cidr: 10.0.0.0/24}}]
    ports: [{port: 2049}]
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: shared}
spec:
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi}
  claimRef: {namespace: default, name: shared}
  nfs: {server: 10.96.0.49, path: /shared}
  # A client must give up a dead connection well within the next server's grace period of 90 s
  # (timeo). It must then use a new port, since its node still sends the old one to the lost pod
  # (noresvport).
  mountOptions: [nfsvers=4.2, hard, timeo=50, noresvport]
