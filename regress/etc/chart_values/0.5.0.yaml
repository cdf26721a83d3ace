image: ""
imagePullPolicy: IfNotPresent
imagePullSecrets: []
range: ""
mtu: ""
fastPath: auto
policies: true
flows: true
guard: true
hostRanges: false
staticPodLabels: [component, tier]
noMasqSubnets: []
hairpin: true
encryption: true
password:
  secret: ""
  key: weave-passwd
  value: ""
metrics:
  enabled: true
  port: 6782
  serviceMonitor: false
  alerts: false
  dashboard: false
  labels: {}
fromWeaveNet: false
settings: {}
extraEnv: []
handOver: true
maxUnavailable: 1
podLabels: {}
podAnnotations: {}
dnsPolicy: Default
cni:
  binDir: /opt/cni/bin
  confDir: /etc/cni/net.d
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - operator: Exists
resources:
  requests:
    cpu: 50m
    memory: 64Mi
