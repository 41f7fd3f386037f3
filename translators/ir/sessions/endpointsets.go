package sessions

import "strings"

// AllZonesSuffix ends the name of an endpoint set without zone hints, which a hash needs to reach the same pod through every proxy.
const AllZonesSuffix = "/all-zones"

// drainingSegment has a colon, so that it cannot be the name of a namespace or a Service.
const drainingSegment = "/with:draining"

// DrainingSet returns the name of the variant of an endpoint set that also lists the terminating pods.
func DrainingSet(name string) string { return name + drainingSegment }

// IsDrainingSet reports whether the name is from DrainingSet, or is a variant of such a name.
func IsDrainingSet(name string) bool { return strings.Contains(name, drainingSegment) }

// WithoutDraining reverses DrainingSet. It returns any other name as it is.
func WithoutDraining(name string) string { return strings.Replace(name, drainingSegment, "", 1) }
