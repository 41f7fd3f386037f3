// Package sessions describes the cookies of sticky sessions, which the attach stage names and the back end reads and writes.
//
// Envoy's cookie, the pod cookie, holds one endpoint. Envoy selects a weighted cluster before it reads that, so a second cookie,
// the backend cookie, identifies the session's backend and its pod cookie.
package sessions

// Group describes the routes of a host that have the same configured cookie and the same backends.
type Group struct {
	// Name starts the name of the backend cookie. It does not change with the backends, so each value replaces the last one.
	Name string
	// RouteName is the Name that one route has while a canary separates it from the others. It is empty for the last route.
	RouteName string
	// WeightedCookie is the pod cookie of the sessions that start while the group has several backends.
	WeightedCookie string
	// FormerCookie is the group's pod cookie in 0.11.0.
	FormerCookie string
	// Backends has cluster names as keys.
	Backends map[string]Backend
}

// Backend is one backend of a Group.
type Backend struct {
	// ID identifies the Service and port, whatever their settings are.
	ID string
	// Cookie is the pod cookie of the sessions that start while this is the only backend, and FormerCookie is that of 0.11.0.
	// Both are empty if the group uses the configured name.
	Cookie, FormerCookie string
	// SharedCookie is the configured name if another group uses that name, and has this backend too.
	SharedCookie string
}
