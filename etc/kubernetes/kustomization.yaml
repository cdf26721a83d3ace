# kubectl apply -k etc/kubernetes
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - weaved.yaml
  # For the Prometheus operator:
  # - servicemonitor.yaml
images:
  # Put name and tag of your image here, as "make push" prints them.
  - name: weaved
    newName: weaved
    newTag: 0.11.0
