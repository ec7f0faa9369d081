apiVersion: v2
name: rq
description: rq, a relational database that survives the loss of machines
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.27.0-0"
