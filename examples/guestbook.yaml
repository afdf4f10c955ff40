# A guestbook: two Deployments that talk to each other through Services by their DNS names, a
# ConfigMap with their programs, a Secret that only the two know, and a NodePort for visitors.
#
#   visitor -> NodePort 30080 -> web (2 pods) -> http://entries:8080 (2 pods) -> the entries
#
# Everything runs in busybox: its httpd calls a shell script for each request.
apiVersion: v1
kind: Namespace
metadata:
  name: guestbook
---
apiVersion: v1
kind: Secret
metadata:
  name: entries-token
  namespace: guestbook
type: Opaque
stringData:
  token: four-words-nobody-guesses
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: programs
  namespace: guestbook
data:
  greeting: Welcome to a cluster that stands on three masters
  # Of `entries`: returns its lines to clients that send the token.
  list: |
    #!/bin/sh
    if [ "$QUERY_STRING" != "token=$TOKEN" ]; then
      printf 'Status: 403 Forbidden\r\nContent-Type: text/plain\r\n\r\nwho are you?\n'
      exit 0
    fi
    printf 'Content-Type: text/plain\r\n\r\n'
    printf '<li>Ada was here</li>\n<li>Grace was here</li>\n<li>served by %s</li>\n' "$HOSTNAME"
  # Of `web`: a page with what `entries` says.
  page: |
    #!/bin/sh
    entries=$(timeout 3 wget -q -O - "http://entries.guestbook.svc.cluster.local:8080/cgi-bin/list?token=$TOKEN") || {
      printf 'Status: 502 Bad Gateway\r\nContent-Type: text/plain\r\n\r\nno entries\n'
      exit 0
    }
    printf 'Content-Type: text/html\r\n\r\n'
    printf '<html><body><h1>%s</h1><ul>\n%s\n</ul><p>page made by %s on %s</p></body></html>\n' \
      "$GREETING" "$entries" "$HOSTNAME" "$NODE_NAME"
---
apiVersion: v1
kind: Service
metadata:
  name: entries
  namespace: guestbook
spec:
  selector:
    app: entries
  ports:
  - name: http
    port: 8080
    targetPort: http
---
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: guestbook
spec:
  type: NodePort
  selector:
    app: web
  ports:
  - name: http
    port: 80
    targetPort: http
    nodePort: 30080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: entries
  namespace: guestbook
spec:
  replicas: 2
  selector:
    matchLabels:
      app: entries
  template:
    metadata:
      labels:
        app: entries
    spec:
      terminationGracePeriodSeconds: 1
      # Spread over the nodes, so that one of them may be lost.
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app: entries
      containers:
      - name: httpd
        image: busybox:1.36
        command: [httpd, -f, -p, "8080", -h, /www]
        env:
        - name: TOKEN
          valueFrom:
            secretKeyRef: { name: entries-token, key: token }
        ports:
        - name: http
          containerPort: 8080
        readinessProbe:
          tcpSocket: { port: http }
          periodSeconds: 2
        resources:
          requests: { cpu: 10m, memory: 8Mi }
          limits: { memory: 32Mi }
        volumeMounts:
        - name: programs
          mountPath: /www/cgi-bin
      volumes:
      - name: programs
        configMap:
          name: programs
          defaultMode: 0755
          items:
          - { key: list, path: list }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: guestbook
spec:
  replicas: 2
  selector:
    matchLabels:
      app: web
  template:
    metadata:
      labels:
        app: web
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        matchLabelKeys: [pod-template-hash]
        labelSelector:
          matchLabels:
            app: web
      containers:
      - name: httpd
        image: busybox:1.36
        command: [httpd, -f, -p, "8080", -h, /www]
        env:
        - name: TOKEN
          valueFrom:
            secretKeyRef: { name: entries-token, key: token }
        - name: GREETING
          valueFrom:
            configMapKeyRef: { name: programs, key: greeting }
        - name: NODE_NAME
          valueFrom:
            fieldRef: { fieldPath: spec.nodeName }
        ports:
        - name: http
          containerPort: 8080
        readinessProbe:
          tcpSocket: { port: http }
          periodSeconds: 2
        resources:
          requests: { cpu: 10m, memory: 8Mi }
          limits: { memory: 32Mi }
        volumeMounts:
        - name: programs
          mountPath: /www/cgi-bin
      volumes:
      - name: programs
        configMap:
          name: programs
          defaultMode: 0755
          items:
          - { key: page, path: page }
