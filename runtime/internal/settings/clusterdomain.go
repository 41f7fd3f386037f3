package settings

import (
	"errors"
	"os"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/destination"
)

// resolvConf is a variable for tests.
var resolvConf = "/etc/resolv.conf"

func init() {
	register(&Definition{
		Name:   "cluster-domain",
		Usage:  "DNS `domain` of the cluster's Services. Names in other domains are external. Defaults to the pod's search domain, and otherwise to cluster.local.",
		Want:   "a DNS name such as cluster.local",
		detect: detectClusterDomain,
		read: func(s *Settings, v string) error {
			if !hostName.MatchString(v) {
				return errors.New("is not a valid DNS name")
			}
			s.ClusterDomain = strings.TrimSuffix(strings.ToLower(v), ".")
			return nil
		},
	})
}

// detectClusterDomain reads the search list that the kubelet writes: "NAMESPACE.svc.DOMAIN svc.DOMAIN DOMAIN".
func detectClusterDomain() string {
	text, _ := os.ReadFile(resolvConf) // without the file, the default applies
	var search []string
	for line := range strings.Lines(strings.ToLower(string(text))) {
		if fields := strings.Fields(line); len(fields) > 0 && fields[0] == "search" {
			search = fields[1:] // resolvers use the last list
		}
	}
	for _, name := range search {
		_, parent, _ := strings.Cut(name, ".")
		for _, candidate := range []string{parent, name} { // the parent is first, because a namespace can be named "svc"
			if domain, ok := strings.CutPrefix(candidate, "svc."); ok && hostName.MatchString(domain) {
				return strings.TrimSuffix(domain, ".")
			}
		}
	}
	return destination.DefaultClusterDomain
}
