# A POST of /cgi-bin/order?NUMBER is answered with the number once PostgreSQL has committed it.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: replicated, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      containers:
      - name: postgres
        image: postgresql:test
        env: [{name: LD_LIBRARY_PATH, value: /usr/lib}, {name: PGHOST, value: /tmp}]
        volumeMounts: [{name: data, mountPath: /data}]
        command:
        - sh
        - -ec
        - |
          if [ ! -e /data/db ]; then
            rm -rf /data/new
            initdb -D /data/new -A trust -k -N --wal-segsize 4
            echo 'host all all all trust' >>/data/new/pg_hba.conf
            echo 'create table orders (id bigint primary key)' | postgres --single -D /data/new postgres
            busybox sync
            mv /data/new /data/db
          fi
          exec postgres -D /data/db -h '*' -k /tmp -c jit=off -c max_wal_size=32MB -c min_wal_size=8MB \
            -c recovery_init_sync_method=syncfs
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: http
        image: postgresql:test
        env: [{name: LD_LIBRARY_PATH, value: /usr/lib}, {name: PGCONNECT_TIMEOUT, value: "20"}]
        readinessProbe: {tcpSocket: {port: 8080}, timeoutSeconds: 10}
        command:
        - sh
        - -ec
        - |
          busybox mkdir -p /tmp/www/cgi-bin
          busybox cat >/tmp/www/cgi-bin/order <<'END'
          #!/bin/sh
          printf 'Content-Type: text/plain\r\n\r\n'
          echo "insert into orders values (:'id') returning id" | psql -qAt -h db -U postgres -v id="$QUERY_STRING"
          END
          busybox chmod +x /tmp/www/cgi-bin/order
          exec busybox httpd -f -p 8080 -h /tmp/www
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop}
spec:
  tls: [{hosts: [shop.example], secretName: tls}]
  rules:
  - host: shop.example
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 8080}}}}]}
