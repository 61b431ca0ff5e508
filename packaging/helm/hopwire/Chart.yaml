apiVersion: v2
name: hopwire
description: A message broker that replaces ActiveMQ Classic, as a mesh or as a failover pair
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.25.0-0"
