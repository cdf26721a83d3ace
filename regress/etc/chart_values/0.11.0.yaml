image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []
fastPath: auto
flows: true
hairpin: true
password:
  value: ""
metrics:
  enabled: true
  port: 6782
  clients: []
  serviceMonitor: false
  alerts: false
  dashboard: false
  labels: {}
handOver: true
maxUnavailable: 1
check: auto
podLabels: {}
podAnnotations: {}
dnsPolicy: Default
privileged: false
cni:
  resources: {}
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - operator: Exists
resources:
  requests:
    cpu: auto
    memory: 64Mi
