# Prints a policy that admits only the clients to the servers, and only to port
# 8080.

{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy",
metadata: {name: "server"}, spec: {podSelector: {matchLabels: {role: "server"}},
ingress: [{from: [{podSelector: {matchLabels: {role: "client"}}}],
    ports: [{port: 8080}]}]}}
