package deploy_test

import (
	"testing"
)

// readyReplica is the Lease of a ready replica that does not expire.
const readyReplica = `
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: old
  namespace: chancery
  labels: {chancery.dev/replica: ""}
  annotations:
    chancery.dev/replica: '{"name": "old", "ambassadorId": "default", "version": "0.18.0", "renewed": "2999-01-01T00:00:00Z", "ready": true, "configHash": "a"}'
`

func TestErrorWithoutListenersBlocksReadinessOnlyIfAPeerServes(t *testing.T) {
	t.Parallel()
	p := startProvisioning(t)
	health := &gateway{t: t, host: "127.0.0.1", port: p.health}
	p.client.Apply(readyReplica)
	p.client.Apply(`{apiVersion: chancery.dev/v1alpha1, kind: RoutePolicy, metadata: {name: login, namespace: default},
		spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: web}], basicAuth: {secretRef: {name: absent}}}}`)
	health.awaitResponse("/ambassador/v0/check_ready", 503, "nothing can be served: the input has errors and no usable listener")
	p.client.Delete(readyReplica)
	p.ready()
}
