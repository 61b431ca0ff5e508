apiVersion: v2
name: hopwire
description: A message broker that replaces ActiveMQ Classic, as a mesh, a failover pair or a replicated group
type: application
version: 0.11.0
appVersion: 0.11.0
kubeVersion: ">=1.25.0-0"
