# SPDX-License-Identifier: Apache-2.0
# Objects with the names, labels and finalizers that k3s gives its own. The test adds definitions
# and workloads. The namespace is kube-system unless another is given.
- {apiVersion: v1, kind: Node, metadata: {name: old, finalizers: [wrangler.cattle.io/node]},
   spec: {podCIDR: 10.42.0.0/24, providerID: "k3s://old"},
   status: {addresses: [{type: InternalIP, address: 192.0.2.7}]}}
- {apiVersion: v1, kind: Namespace, metadata: {name: charts}}
- {apiVersion: v1, kind: Secret, metadata: {name: old.node-password.k3s}, immutable: true,
   type: k3s.cattle.io/node-password, stringData: {hash: x}}
- {apiVersion: v1, kind: Secret, metadata: {name: k3s-serving}, stringData: {tls.key: x}}
- {apiVersion: v1, kind: Secret, metadata: {name: chart-values-traefik}, type: helmcharts.helm.cattle.io/values}
- {apiVersion: v1, kind: Secret, metadata: {name: sh.helm.release.v1.traefik.v1}, type: helm.sh/release.v1,
   stringData: {release: x}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: coredns-custom}, data: {lan.server: "lan {}"}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: k3s-etcd-snapshots}}
- {apiVersion: k3s.cattle.io/v1, kind: Addon, metadata: {name: traefik},
   spec: {source: /var/lib/rancher/k3s/server/manifests/traefik.yaml}}
- {apiVersion: k3s.cattle.io/v1, kind: ETCDSnapshotFile, spec: {nodeName: old},
   metadata: {name: local-daily, finalizers: [wrangler.cattle.io/managed-etcd-snapshots-controller]}}
- {apiVersion: helm.cattle.io/v1, kind: HelmChart, spec: {chart: "https://%{KUBERNETES_API}%/static/charts/traefik.tgz"},
   metadata: {name: traefik, finalizers: [wrangler.cattle.io/on-helm-chart-remove]}}
- {apiVersion: helm.cattle.io/v1, kind: HelmChart, spec: {chart: blog},
   metadata: {name: blog, namespace: charts, finalizers: [wrangler.cattle.io/on-helm-chart-remove]}}
- {apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik}, spec: {valuesContent: "a: b"}}
- {apiVersion: v1, kind: Service,
   metadata: {name: traefik, finalizers: [service.kubernetes.io/load-balancer-cleanup]},
   spec: {type: LoadBalancer, ipFamilyPolicy: PreferDualStack, selector: {app: traefik}, ports: [{port: 443}]}}
- {apiVersion: v1, kind: Service, metadata: {name: of-metallb}, spec: {type: LoadBalancer, ports: [{port: 80}]}}
- {apiVersion: v1, kind: Service, metadata: {name: kube-dns},
   spec: {clusterIP: 10.43.0.10, selector: {app: coredns}, ports: [{port: 53, protocol: UDP}]}}
- {apiVersion: v1, kind: Service, metadata: {name: metrics-server}, spec: {ports: [{port: 443}]}}
- {apiVersion: networking.k8s.io/v1, kind: IngressClass, spec: {controller: traefik.io/ingress-controller},
   metadata: {name: traefik, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}}
- {apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: crun}, handler: crun}
- {apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: rancher.io/local-path, volumeBindingMode: WaitForFirstConsumer,
   metadata: {name: local-path, annotations: {defaultVolumeType: local, storageclass.kubernetes.io/is-default-class: "true"}}}
- {apiVersion: v1, kind: PersistentVolume,
   metadata: {name: data, annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path}},
   spec: {storageClassName: local-path, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
          persistentVolumeReclaimPolicy: Delete, local: {path: /var/lib/rancher/k3s/storage/data},
          nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [old]}]}]}}}}
- {apiVersion: apiregistration.k8s.io/v1, kind: APIService, metadata: {name: v1beta1.metrics.k8s.io},
   spec: {group: metrics.k8s.io, version: v1beta1, service: {name: metrics-server, namespace: kube-system},
          insecureSkipTLSVerify: true, groupPriorityMinimum: 100, versionPriority: 100}}
