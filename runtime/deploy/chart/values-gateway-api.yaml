# Settings for a new installation in which only Gateways get a load balancer. Pass this file to every upgrade too, before your own values:
#   helm upgrade --install chancery CHART -f CHART/values-gateway-api.yaml -f values.yaml
# Do not add it to an existing installation. That would delete the main Service's load balancer, and the Module resource with its IP lists.

# The Module resource needs Emissary's CRDs.
module:
  enabled: false

gatewayClassResource:
  enabled: true

# Set this to false if Ingresses or Mappings need an address.
service:
  gatewaysOnly: true

# A Gateway on 8080 or 8443 also gets its own Service, because the main Service has no load balancer to share.
env:
  CHANCERY_GATEWAY_SHARED_PORTS: none
