{{- include "weaved.defaults" . }}
{{- $metrics := .Values.metrics }}
{{- if $metrics.enabled }}
# For a Prometheus that discovers endpoints, and for a ServiceMonitor.
apiVersion: v1
kind: Service
metadata:
  name: weave-net-metrics
  namespace: kube-system
  labels:
    {{- include "weaved.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node that is not ready is the one to look at.
  publishNotReadyAddresses: true
  selector:
    name: weave-net
  ports:
    - name: metrics
      port: {{ $metrics.port }}
      targetPort: {{ $metrics.port }}
      protocol: TCP
{{- end }}
{{- if $metrics.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: weave-net
  {{- include "weaved.monitoring" . | nindent 2 }}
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
      {{- with $metrics.metricRelabelings }}
      metricRelabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if $metrics.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: weave-net
  {{- include "weaved.monitoring" . | nindent 2 }}
spec:
  {{- .Files.Get "files/weaved.rules.yml" | nindent 2 }}
{{- end }}
{{- if $metrics.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: weave-net-dashboard
  {{- include "weaved.monitoring" . | nindent 2 }}
    {{- if not (hasKey $metrics.labels "grafana_dashboard") }}
    grafana_dashboard: "1"
    {{- end }}
data:
  weaved.json: {{ .Files.Get "files/weaved.json" | toJson }}
{{- end }}
