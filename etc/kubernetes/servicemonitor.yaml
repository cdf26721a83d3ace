# Tells the Prometheus operator to scrape weaved.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: weave-net
  namespace: kube-system
  labels:
    name: weave-net
spec:
  selector:
    matchLabels:
      name: weave-net
  endpoints:
    - port: metrics
      interval: 30s
      # Alerts and dashboard then show the node's name, also while it is down.
      relabelings:
        - sourceLabels: [__meta_kubernetes_pod_node_name]
          targetLabel: instance
