apiVersion: v2
name: weaved
description: An encrypted pod network with network policies, the successor of Weave Net
type: application
# Both are VERSION of the Makefile.
version: 0.11.0
appVersion: 0.11.0
# The field seccompProfile needs 1.19. "-0" admits versions such as 1.30.1-eks.
kubeVersion: ">=1.19.0-0"
# Helm wants an icon. This one draws three connected nodes.
icon: "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E%3Cpath d='M8 2l6 12H2z' fill='none' stroke='teal'/%3E%3C/svg%3E"
keywords: [cni, network, encryption, weave]
