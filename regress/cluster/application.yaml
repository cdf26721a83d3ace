# What runs in the cluster that moves from Flannel. check.sh fills in the image.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 9
      containers:
        - name: web
          image: "@IMAGE@"
          command: [sh, -c, 'echo MARKER-web. >/tmp/index.html; httpd -f -h /tmp']
          readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 2}
          lifecycle: {preStop: {sleep: {seconds: 8}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: edge}
spec:
  selector: {matchLabels: {app: edge}}
  template:
    metadata: {labels: {app: edge}}
    spec:
      containers:
        - name: edge
          image: "@IMAGE@"
          command: [sh, -c, 'echo MARKER-edge. >/tmp/index.html; httpd -h /tmp; busybox nc -ll -p 7000 -e cat']
          ports: [{containerPort: 80, hostPort: 8080}]
---
# Flannel ignores it, so nobody has noticed that it refuses all clients.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: forgotten}
spec: {podSelector: {matchLabels: {app: web}}}
