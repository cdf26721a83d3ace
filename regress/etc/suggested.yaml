# Without recorded flows, and so without a policy: shop/idle
---
# shop/db may use DNS, and its pods may talk to each other.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: suggested-deployment-db.new
  namespace: shop
  labels:
    weaved/suggested: "true"
spec:
  podSelector:
    matchLabels:
      app: db
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app: db
    - from:
        - podSelector:
            matchLabels:
              app: web
      ports:
        - port: 5432
          protocol: TCP
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: db
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - port: 53
          protocol: TCP
        - port: 53
          protocol: UDP
---
# shop/web may use DNS, and its pods may talk to each other.
# Pods move and nodes are replaced, so 10.0.0.0/22 stands for all nodes. Check that this is their network.
# The record lacks some addresses, so 0.0.0.0/0 is allowed.
# other/no has no controller with a selector. Check that the labels used for it stay the same in its next release.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: suggested-deployment-web
  namespace: shop
  labels:
    weaved/suggested: "true"
spec:
  podSelector:
    matchLabels:
      app: web
  policyTypes:
    - Ingress
    - Egress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app: web
    - from:
        - ipBlock:
            cidr: "10.0.0.0/22"
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: other
          podSelector:
            matchLabels:
              app: "no"
      ports:
        - port: 80
          protocol: TCP
  egress:
    - to:
        - podSelector:
            matchLabels:
              app: web
    - to:
        - ipBlock:
            cidr: "0.0.0.0/0"
            except:
              - "10.32.0.0/12"
      ports:
        - port: 25
          protocol: TCP
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - port: 53
          protocol: TCP
        - port: 53
          protocol: UDP
    - to:
        - podSelector:
            matchLabels:
              app: db
      ports:
        - port: 5432
          protocol: TCP
