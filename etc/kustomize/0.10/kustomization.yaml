# The plain manifest with the defaults of 0.10, for "kubectl apply -k".
# docs/guides/production.md has the details. etc/helm/overlay.sh makes this file.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../kubernetes
patches:
  - patch: |
      apiVersion: apps/v1
      kind: DaemonSet
      metadata:
        name: weave-net
        namespace: kube-system
      spec:
        template:
          metadata:
            annotations:
              weaved/defaults: "0.10"
          spec:
            containers:
              - name: weave
                env:
                  # Put the address of your cluster's DNS into policy-dns:
                  #   kubectl -n kube-system get service kube-dns
                  - name: WEAVED_DEFAULTS
                    value: >-
                      -o policy-dns=10.96.0.10/32
                      -o encryption-scope=pod-to-node -o multicast-snooping=yes -o encryption-exempt-ports=22,2379,2380,6443,7946,8132,10250
                resources:
                  requests:
                    cpu: 250m
