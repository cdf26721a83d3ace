# A sample application for docs/guides/laptop.md. Each second, web fetches a secret
# from db on the other node, by plain HTTP. visitor does nothing by itself.
# All three use the tools in weaved's image, so the nodes pull nothing.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec:
  selector: {app: db}
  ports: [{port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db, namespace: shop}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 65534}
      containers:
        - name: db
          image: weaved
          imagePullPolicy: Never
          command: [sh, -c, "cd /tmp && echo SECRET42 >index.html && exec httpd -f -p 8080"]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists}]
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 65534}
      containers:
        - name: web
          image: weaved
          imagePullPolicy: Never
          command: [sh, -c, "while sleep 1; do wget -qO- -T 2 -t 1 db:8080 && touch /tmp/served; done"]
          readinessProbe: {exec: {command: [test, -e, /tmp/served]}, periodSeconds: 2}
---
apiVersion: v1
kind: Pod
metadata: {name: visitor, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {runAsUser: 65534}
  containers:
    - name: visitor
      image: weaved
      imagePullPolicy: Never
      command: [sleep, 365d]
