package ir

import "testing"

func TestRoleSurvivesOnlyWithThePathAndDestination(t *testing.T) {
	t.Parallel()
	probe := func() *Route {
		return &Route{Match: Match{PathKind: PathPrefix, Path: "/ready"}, Forward: &Forward{Clusters: []WeightedCluster{{Cluster: "health"}}}}
	}
	original := probe()
	original.Role = RoleProbe
	for name, c := range map[string]struct {
		edit func(*Route)
		want Role
	}{
		"a further header": {func(r *Route) { r.ResponseHeaders.Add = []HeaderValue{{Name: "x", Value: "y"}} }, RoleProbe},
		"another timeout":  {func(r *Route) { r.Forward.TimeoutMillis = 1 }, RoleProbe},
		"another path":     {func(r *Route) { r.Match.Path = "/admin" }, RoleRule},
		"another backend":  {func(r *Route) { r.Forward.Clusters[0].Cluster = "admin" }, RoleRule},
		"a rewrite":        {func(r *Route) { r.Forward.PrefixRewrite = new("/") }, RoleRule},
		"a response":       {func(r *Route) { r.Forward, r.Direct = nil, &DirectResponse{Status: 200} }, RoleRule},
	} {
		t.Run(name, func(t *testing.T) {
			r := probe()
			c.edit(r)
			r.Restore(original)
			if r.Role != c.want {
				t.Errorf("got the role %d, want %d", r.Role, c.want)
			}
		})
	}
}
