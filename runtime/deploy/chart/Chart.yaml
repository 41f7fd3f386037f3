apiVersion: v2
name: chancery
description: A control plane for Envoy that serves Gateway API, Ingress and Emissary-ingress resources
type: application
version: 0.19.0-dev
appVersion: 0.19.0-dev
kubeVersion: ">=1.29.0-0"
keywords: [envoy, ingress, gateway, emissary]
