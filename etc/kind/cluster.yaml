# A cluster of two nodes without a pod network, for docs/guides/laptop.md.
apiVersion: kind.x-k8s.io/v1alpha4
kind: Cluster
networking:
  disableDefaultCNI: true
nodes:
  - role: control-plane
  - role: worker
