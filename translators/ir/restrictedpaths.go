package ir

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// RestrictedPaths rejects the requests for some paths with 403. It compares the client's path, before any rewrite.
type RestrictedPaths struct {
	// Prefixes are whole segments without a trailing slash. They match in any letter case, and with repeated or escaped slashes.
	Prefixes []string `json:"prefixes"`
	// Allow lists the clients that may request the paths. If it is empty, no client may.
	Allow []AddressRange `json:"allow,omitempty"`
}

// String implements FeatureConfig.
func (c *RestrictedPaths) String() string {
	return "restricted paths " + strings.Join(c.Prefixes, ", ") + cmp.Or(describeRanges(" only for", c.Allow), " for no client")
}

func (c *RestrictedPaths) traits() Traits {
	return Traits{Guard: GuardPaths, Paths: c.Prefixes}.withAddresses("only for", c.Allow)
}

// plainSegments has only the characters that Envoy decodes before it compares a path, and no dot segment.
var plainSegments = regexp.MustCompile(`^(/\.*[\w~-][\w.~-]*)+$`)

// RestrictedMatch returns the match for one of the Prefixes, and whether the prefix is valid.
func RestrictedMatch(prefix string) (m *Match, valid bool) {
	return &Match{PathKind: PathSegments, Path: prefix, IgnoreCase: true}, plainSegments.MatchString(prefix)
}

var slashDecoder = strings.NewReplacer("%2f", "/", "%5c", "/")

// Covers reports whether a path that Envoy has normalized is restricted. c may be nil.
func (c *RestrictedPaths) Covers(path string) bool {
	if c == nil {
		return false
	}
	path = lowerASCII(path)
	// In /;a%2Fb/c, the parameter ends at the escaped slash for some backends, and at the plain one for others.
	for _, reading := range [...]string{path, bareSegments(path)} {
		plain := bareSegments(slashDecoder.Replace(reading))
		if slices.ContainsFunc(c.Prefixes, func(prefix string) bool { return strings.HasPrefix(plain, lowerASCII(prefix)+"/") }) {
			return true
		}
	}
	return false
}

// bareSegments removes the parameters and empty segments of a path, and ends it with a slash.
func bareSegments(path string) string {
	out := "/"
	for segment := range strings.SplitSeq(path, "/") {
		if name, _, _ := strings.Cut(segment, ";"); name != "" {
			out += name + "/"
		}
	}
	return out
}

// RestrictsPaths reports whether the feature, which may be nil, is a restrictedPaths.
func (f *Feature) RestrictsPaths() bool { return f != nil && f.RestrictedPaths != nil }
