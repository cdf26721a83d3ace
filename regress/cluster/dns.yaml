# The name server of the test cluster. check.sh fills in what is between @s.
apiVersion: v1
kind: ServiceAccount
metadata: {name: coredns}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: coredns}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, name: coredns, namespace: kube-system}]
---
apiVersion: v1
kind: Service
metadata: {name: kube-dns}
spec:
  clusterIP: "@ADDRESS@"
  selector: {app: coredns}
  ports: [{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53}]
---
apiVersion: v1
kind: Pod
metadata: {name: coredns, labels: {app: coredns, k8s-app: kube-dns}}
spec:
  nodeName: node2
  serviceAccountName: coredns
  containers:
    - name: coredns
      image: "@IMAGE@"
      imagePullPolicy: Never
      command:
        - sh
        - -c
        - |
          cat >/tmp/Corefile <<'END'
          . {
            kubernetes cluster.local in-addr.arpa ip6.arpa {
              pods insecure
            }
          }
          example.com example.org {
            template IN A {
              match ^h-(?P<a>[0-9]+)-(?P<b>[0-9]+)[.]
              answer "{{ .Name }} 3600 IN A 198.18.{{ .Group.a }}.{{ .Group.b }}"
              fallthrough
            }
            template IN A {
              answer "{{ .Name }} 3 IN A 198.18.9.4"
            }
            template IN AAAA {
              rcode NOERROR
            }
          }
          END
          exec /coredns -conf /tmp/Corefile
      volumeMounts: [{name: program, mountPath: /coredns}]
  volumes: [{name: program, hostPath: {path: "@PROGRAM@", type: File}}]
