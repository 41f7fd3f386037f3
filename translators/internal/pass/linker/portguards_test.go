package linker

import (
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestTenantAdmitsOnlyTheClientNamesOfThePortOwner(t *testing.T) {
	t.Parallel()
	requiring := func(names string) *ir.DownstreamTLS {
		return &ir.DownstreamTLS{Validation: "ca", RequireClientCertificate: true, VerifySAN: strings.Fields(names)}
	}
	for name, c := range map[string]struct {
		own         *ir.DownstreamTLS
		owner, want string
	}{
		"no check of its own": {&ir.DownstreamTLS{}, "anna ben", "anna ben"},
		"the same CA":         {requiring(""), "anna", "anna"},
		"only its own names":  {requiring("anna"), "", "anna"},
		"further names":       {requiring("ben eve"), "anna ben", "ben"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := withClientCheck(c.own, requiring(c.owner)); !slices.Equal(got.VerifySAN, strings.Fields(c.want)) {
				t.Errorf("got %v, want %s", got.VerifySAN, c.want)
			}
		})
	}
	if got := withClientCheck(requiring("eve"), requiring("anna")); got != nil {
		t.Errorf("without a common name, the listener must close, but got %+v", got)
	}
}
