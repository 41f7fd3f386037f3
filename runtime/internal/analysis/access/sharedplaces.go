package access

import (
	"slices"
)

// This file finds the guarded backends that share a place with another backend, as a headless Service does with the ordinary one.

// placeKey is an address, a workload or a label of a selector. Two places that overlap have a key in common.
type placeKey struct {
	name  string
	label podLabel
}

func (p place) keys() []placeKey {
	if p.address != "" {
		return []placeKey{{name: p.address}}
	}
	var keys []placeKey
	if p.workload.Name != "" {
		keys = append(keys, placeKey{name: p.workload.String()})
	}
	for key, value := range p.selector {
		keys = append(keys, placeKey{label: podLabel{p.namespace, key, value}})
	}
	return keys
}

// guardedPlace is a place of a service that has a route with guards.
type guardedPlace struct {
	place
	service string
}

// placeIndex has the places of one revision's backends. It is filled on first use.
type placeIndex struct {
	resolver *resolver
	// compiled has the clusters before the ExternalName Services were followed.
	compiled side
	guarded  map[placeKey][]guardedPlace
	// sharing caches the results of sharingPlaces.
	sharing map[string][]string
}

func (x *backendIndex) placesOf(service string) []place {
	c, _ := x.places.compiled.cluster(x.clusterOf(service).Name).SplitStandby()
	if c.Name == "" { // such as a standby that no route has as its backend
		return nil
	}
	return x.places.resolver.placesOf(c)
}

// sharingPlaces returns the other guarded backends of the index that share a place with a service of the next program.
func (x *pathSearch) sharingPlaces(service string, index *backendIndex) []string {
	places := index.places
	if places == nil {
		return nil
	}
	if places.guarded == nil {
		index.indexGuardedPlaces()
	}
	if found, isCached := places.sharing[service]; isCached || len(places.guarded) == 0 {
		return found
	}
	var found []string
	for _, own := range x.next.placesOf(service) {
		for _, key := range own.keys() {
			for _, other := range places.guarded[key] {
				if other.service != service && own.overlaps(other.place) {
					found = append(found, other.service)
				}
			}
		}
	}
	slices.Sort(found)
	places.sharing[service] = slices.Compact(found)
	return places.sharing[service]
}

func (x *backendIndex) indexGuardedPlaces() {
	x.places.guarded = map[placeKey][]guardedPlace{}
	x.places.sharing = map[string][]string{}
	for _, service := range x.guardedServices() {
		for _, p := range x.placesOf(service) {
			for _, key := range p.keys() {
				x.places.guarded[key] = append(x.places.guarded[key], guardedPlace{p, service})
			}
		}
	}
}
