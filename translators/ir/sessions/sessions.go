// Package sessions describes the cookies of sticky sessions, which the attach stage names and the back end reads and writes.
//
// Envoy's cookie, the pod cookie, holds one endpoint. Envoy selects a weighted cluster before it reads that, so a second cookie,
// the backend cookie, identifies the session's backend.
//
// Every release gives a session the same cookie names, because clients keep them across upgrades. Most of those names change
// with a route's backends, so a route also continues the sessions that have an earlier name.
package sessions

// Group describes the routes of a host that have the same configured cookie and the same backends.
type Group struct {
	// Configured is the configured cookie name. Only one group, the owner, uses it for new sessions.
	Configured string
	// Backends has cluster names as keys.
	Backends map[string]Backend
}

// Backend is one backend of a Group.
type Backend struct {
	// ID identifies the Service and port, whatever their settings are.
	ID string
	// EarlierCookies are the pod cookies of a route with only this backend, except for the group's own cookie.
	EarlierCookies []string
	// Shared is set if several groups have this backend.
	Shared bool
	// InOwner is set if the owner has this backend.
	InOwner bool
}
