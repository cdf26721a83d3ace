#!/bin/sh
# Writes the kustomize overlay that gives the plain manifest the chart's newest
# generation of defaults, as FOLDER/GENERATION/kustomization.yaml. "make generated"
# writes it to etc/kustomize. Those of earlier generations stay as they are.
#
#   overlay.sh FOLDER
set -eu

chart=$(dirname "$0")/weaved
generation=$(jq -r 'last.name' "$chart/files/generations.json")
dns=10.96.0.10/32
daemonset=$(helm template weaved "$chart" -s templates/daemonset.yaml \
    --set "defaults=$generation,settings.policy-dns=$dns")
options=$(printf '%s\n' "$daemonset" | sed -n '/name: WEAVED_DEFAULTS/{n; s/.*"\(.*\)"/\1/p;}')
cpu=$(printf '%s\n' "$daemonset" | sed -n 's/^ *cpu: //p' | head -n 1)

mkdir -p "$1/$generation"
cat >"$1/$generation/kustomization.yaml" <<END
# The plain manifest with the defaults of $generation, for "kubectl apply -k".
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
              weaved/defaults: "$generation"
          spec:
            containers:
              - name: weave
                env:
                  # Put the address of your cluster's DNS into policy-dns:
                  #   kubectl -n kube-system get service kube-dns
                  - name: WEAVED_DEFAULTS
                    value: >-
                      -o policy-dns=$dns
                      $options
                resources:
                  requests:
                    cpu: $cpu
END
