package access

import (
	"maps"
	"slices"
)

// This file finds the guarded backends that share a place with another backend, as a headless Service does with the ordinary one.

// name returns the address or the workload of a place, or "".
func (p place) name() string {
	if p.hasWorkload() {
		return p.workload.String()
	}
	return p.address
}

func (p place) labels() (all []podLabel) {
	for _, key := range slices.Sorted(maps.Keys(p.selector)) {
		all = append(all, podLabel{p.namespace, key, p.selector[key]})
	}
	return all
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
	// byName, byLabel and byRarestLabel have the guarded places. The last has each under only one label of its selector.
	byName                 map[string][]guardedPlace
	byLabel, byRarestLabel map[podLabel][]guardedPlace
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
	if places.byName == nil {
		index.indexGuardedPlaces()
	}
	if found, isCached := places.sharing[service]; isCached || len(places.byName)+len(places.byLabel) == 0 {
		return found
	}
	var found []string
	for _, own := range x.next.placesOf(service) {
		for _, other := range places.candidates(own) {
			if other.service != service && own.overlaps(other.place) {
				found = append(found, other.service)
			}
		}
	}
	slices.Sort(found)
	places.sharing[service] = slices.Compact(found)
	return places.sharing[service]
}

// candidates returns the guarded places with the name of p, and those whose selector may be narrower or wider. It avoids the labels
// that all Services of a namespace share, such as app.kubernetes.io/part-of.
func (x *placeIndex) candidates(p place) []guardedPlace {
	found := slices.Concat(x.byName[p.name()], x.byLabel[x.rarestLabel(p)])
	for _, label := range p.labels() {
		found = append(found, x.byRarestLabel[label]...)
	}
	return found
}

// rarestLabel returns the label of a place's selector that the fewest guarded places have, or the zero value for an address.
func (x *placeIndex) rarestLabel(p place) podLabel {
	if len(p.selector) == 0 {
		return podLabel{}
	}
	return slices.MinFunc(p.labels(), func(a, b podLabel) int { return len(x.byLabel[a]) - len(x.byLabel[b]) })
}

func (x *backendIndex) indexGuardedPlaces() {
	index := x.places
	index.byName = map[string][]guardedPlace{}
	index.byLabel = map[podLabel][]guardedPlace{}
	index.byRarestLabel = map[podLabel][]guardedPlace{}
	index.sharing = map[string][]string{}
	var selected []guardedPlace
	for _, service := range x.guardedServices() {
		for _, p := range x.placesOf(service) {
			guarded := guardedPlace{p, service}
			if name := p.name(); name != "" {
				index.byName[name] = append(index.byName[name], guarded)
			}
			for _, label := range p.labels() {
				index.byLabel[label] = append(index.byLabel[label], guarded)
			}
			if len(p.selector) > 0 {
				selected = append(selected, guarded)
			}
		}
	}
	for _, guarded := range selected {
		label := index.rarestLabel(guarded.place)
		index.byRarestLabel[label] = append(index.byRarestLabel[label], guarded)
	}
}
