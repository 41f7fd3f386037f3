package simulator

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Other stages look a host up with hostname.Covering. The simulator, which is tested against Envoy, compares it with each domain.
func TestHostnameAgreesWithSimulator(t *testing.T) {
	// The names are long enough to hold a prefix, a suffix and a character between them, so no example is missed.
	const alphabet, maxLiteral = "ab.", 3
	names := strings.Split(alphabet, "")
	for i := 0; len(names[i]) <= 2*maxLiteral; i++ {
		for _, c := range alphabet {
			names = append(names, names[i]+string(c))
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	pattern := func() string {
		literal := ""
		for range 1 + r.IntN(maxLiteral) {
			literal += string(alphabet[r.IntN(len(alphabet))])
		}
		return []string{literal, literal, "*" + literal, "*" + literal, literal + "*", literal + "*", "*"}[r.IntN(7)]
	}
	for range 1000 {
		a, b := pattern(), pattern()
		covers, overlaps := true, false
		for _, name := range names {
			inA := hostname.Covers(a, name)
			inB := hostname.Covers(b, name)
			covers, overlaps = covers && (inA || !inB), overlaps || inA && inB
		}
		if hostname.Covers(a, b) != covers || hostname.Overlaps(a, b) != overlaps {
			t.Errorf("%q and %q: want covers=%t, overlaps=%t", a, b, covers, overlaps)
		}
		covering := slices.Collect(hostname.Covering(b))
		if slices.Contains(covering, a) != covers {
			t.Errorf("Covering(%q) = %q, but %q has covers=%t", b, covering, a, covers)
		}
		byLabel := slices.DeleteFunc(covering, func(p string) bool { return p != b && p != "*" && !strings.HasPrefix(p, "*.") })
		if got := slices.Collect(hostname.CoveringByLabel(b)); !slices.Equal(got, byLabel) {
			t.Errorf("CoveringByLabel(%q) = %q, want %q", b, got, byLabel)
		}

		v, name, byPattern := &ir.VirtualHost{}, names[r.IntN(120)], map[string]*string{}
		for range 12 {
			p := pattern()
			v.Domains, byPattern[p] = append(v.Domains, p), &p
		}
		if want := bestDomain(v.Domains, name); hostname.Lookup(byPattern, name) != byPattern[want] {
			t.Errorf("%q among %q: Lookup does not choose %q", name, v.Domains, want)
		}

		authority := []string{name, "[::1]", "192.0.2.1"}[r.IntN(3)] + []string{"", ":", ":80"}[r.IntN(3)]
		if want, _ := splitPort(authority); hostname.WithoutPort(authority) != want {
			t.Errorf("WithoutPort(%q) = %q, want %q", authority, hostname.WithoutPort(authority), want)
		}
	}
}
