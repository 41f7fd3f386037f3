package objecttest

// Guard is one kind of guard, for tests that must hold for all of them.
type Guard struct {
	// Spec is the inside of a RoutePolicy's spec. It can refer to the Secret of GuardSecret.
	Spec string
	// AdmitsStrangers is set if a client without credentials or a listed address can pass, at least during an outage.
	AdmitsStrangers bool
}

const providers = "providers: [{issuer: a, audiences: [a], jwksSecretRef: {name: guards}}]"

// Guards has each guard of a RoutePolicy that covers a whole route, with each setting that lets strangers pass.
var Guards = []Guard{
	{"ipAllow: [192.0.2.0/24]", false},
	{"ipAllow: [0.0.0.0/0]", true},
	{"ipAllow: [0.0.0.0/1, 128.0.0.0/1]", true},
	{"ipDeny: [192.0.2.7]", true},
	{"apiKey: {secretRef: {name: guards}}", false},
	{"basicAuth: {secretRef: {name: guards}}", false},
	{"basicAuth: {secretRef: {name: guards}}, skipAuthenticationFrom: [192.0.2.0/24]", false},
	{"basicAuth: {secretRef: {name: guards}}, skipAuthenticationFrom: [0.0.0.0/0]", true},
	{"jwt: {" + providers + "}", false},
	{"jwt: {optional: true, " + providers + "}", true},
	{"jwt: {optional: true, " + providers + "}, authorization: {allow: [{claims: [{name: role, values: [admin]}]}]}", false},
	{"oidc: {clientId: a, clientSecretRef: {name: guards}, authorizationUrl: 'https://id.test/a', token: {url: 'https://id.test/t'}}", false},
	{"externalAuth: {http: {url: 'http://auth.test'}}", false},
	{"externalAuth: {http: {url: 'http://auth.test'}, failOpen: true}", true},
	{"authorization: {allow: [{addresses: [192.0.2.0/24]}]}", false},
	{"authorization: {allow: [{addresses: [0.0.0.0/0]}]}", true},
	{"authorization: {deny: [{addresses: [192.0.2.7]}]}", true},
	{"localRateLimit: {requests: 5, unit: Second}", true},
}

// GuardSecret returns the manifest of the Secret that Guards need.
func GuardSecret(namespace string) string {
	return "---\n{apiVersion: v1, kind: Secret, metadata: {name: guards, namespace: " + namespace + "}, stringData: {" +
		"api-keys: 'ann:a-long-enough-key-1', htpasswd: 'ann:{SHA}GpHWL3ymc5liWkNopqtdSjuqYHM=', client-secret: a-long-enough-secret, " +
		`jwks: '{"keys": [{"kty": "oct", "alg": "HS256", "k": "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY"}]}'}}` + "\n"
}
