# What runs in the cluster that moves from Flannel. check.sh fills in the image.
# Without a CPU request, clients and servers starve while all nodes of one machine start weaved.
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
          resources: {requests: {cpu: 100m}}
          command: [sh, -c, 'echo MARKER-web. >/tmp/index.html; httpd -f -h /tmp']
          readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 2}
          lifecycle: {preStop: {sleep: {seconds: 8}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}
---
# Each node has a pod "edge". A drain leaves only that of node1, which needs a reboot.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: edge}
spec:
  selector: {matchLabels: {app: edge, drain: stays}}
  template:
    metadata: {labels: {app: edge, drain: stays}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node1}
      terminationGracePeriodSeconds: 1
      containers:
        - name: edge
          image: "@IMAGE@"
          resources: {requests: {cpu: 100m}}
          command: [sh, -c, 'echo MARKER-edge. >/tmp/index.html; httpd -h /tmp; busybox nc -ll -p 7000 -e cat']
          ports: [{containerPort: 80, hostPort: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: edge}
spec:
  replicas: 2
  selector: {matchLabels: {app: edge, drain: goes}}
  template:
    metadata: {labels: {app: edge, drain: goes}}
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: NotIn, values: [node1]}]}]
      terminationGracePeriodSeconds: 1
      containers:
        - name: edge
          image: "@IMAGE@"
          resources: {requests: {cpu: 100m}}
          command: [sh, -c, 'echo MARKER-edge. >/tmp/index.html; httpd -h /tmp; busybox nc -ll -p 7000 -e cat']
          ports: [{containerPort: 80, hostPort: 8080}]
---
# The DaemonSet of node2 has no hostPort, and node3 has no DaemonSet on the pod network.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node2}
      terminationGracePeriodSeconds: 1
      containers: [{name: agent, image: "@IMAGE@", command: [sleep, "99999"]}]
---
# Flannel ignores it, so nobody has noticed that it refuses all clients.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: forgotten}
spec: {podSelector: {matchLabels: {app: web}}}
