package index

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/storage"

	"github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/testenv"
	"github.com/chancery-gateway/chancery/snapshot/testenv/objecttest"
)

// tenants gives each namespace to the Tenant of the same name. Only shop has a limit.
func tenants(namespaces ...string) *api.Tenancy {
	var all []*api.Tenant
	for _, name := range namespaces {
		one := &api.Tenant{Object: &snapshot.Object{Ref: snapshot.Ref{Name: name}}, Spec: api.TenantSpec{Namespaces: []string{name}}}
		if name == "shop" {
			one.Spec.Limits = map[string]int{"HTTPRoute": 5}
		}
		all = append(all, one)
	}
	return api.NewTenancy(all, snapshot.Empty())
}

// created returns an object from a day of January 2000, or without an age for the day 0.
func created(t *testing.T, day int, kind, id, spec string) *snapshot.Object {
	t.Helper()
	text := objecttest.Manifest(kind, id, spec)
	if kind == "ReferenceGrant" {
		text = strings.Replace(text, "getambassador.io/v3alpha1", "gateway.networking.k8s.io/v1beta1", 1)
	}
	o := objecttest.Decode(t, text)
	if day > 0 {
		o.Created = time.Date(2000, 1, day, 0, 0, 0, 0, time.UTC)
	}
	return o
}

func indexOf(objects ...*snapshot.Object) *Index {
	x := New(tenants("shop", "bank"))
	var changes []snapshot.Change
	for _, o := range objects {
		changes = append(changes, snapshot.Change{New: o})
	}
	x.Update(changes)
	return x
}

// readAs returns the Rego text at a path below data, or "" if it is undefined.
func readAs(t *testing.T, s *Store, tenant, path string) string {
	t.Helper()
	var steps storage.Path
	if path != "" {
		steps = strings.Split(path, " ")
	}
	v, err := s.Read(t.Context(), &Reading{Tenant: tenant}, steps)
	if storage.IsNotFound(err) {
		return ""
	} else if err != nil {
		t.Fatal(err)
	}
	return v.(ast.Value).String()
}

const grantToShop = "from: [{group: g, kind: K, namespace: shop}], to: [{group: g, kind: K}]"

func TestUpdateEqualsARebuildAndReportsTheChangedEntries(t *testing.T) {
	t.Parallel()
	route := func(day int, id, spec string) *snapshot.Object { return created(t, day, "HTTPRoute", id, spec) }
	first, second, third := route(1, "shop/a", "hostnames: [a.test]"), route(2, "shop/b", "hostnames: [a.test]"), route(3, "shop/c", "hostnames: [c.test]")
	host, service := created(t, 1, "Host", "bank/h", "hostname: h.test"), created(t, 1, "Service", "shop/s", "ports: [{port: 80}]")
	grant := created(t, 1, "ReferenceGrant", "other/g", grantToShop)
	all := []*snapshot.Object{first, second, third, host, service, grant}
	for name, c := range map[string]struct {
		changes []snapshot.Change
		want    string
	}{
		"edit that no table shows": {[]snapshot.Change{{Old: first, New: route(1, "shop/a", "hostnames: [a.test], rules: [{}]")}}, ""},
		"other host name":          {[]snapshot.Change{{Old: third, New: route(3, "shop/c", "hostnames: [d.test]")}}, "host_claims/c.test host_claims/d.test"},
		"other age": {[]snapshot.Change{{Old: second, New: route(4, "shop/b", "hostnames: [a.test]")}},
			"host_claims/a.test limit_ranks/HTTPRoute/shop/b limit_ranks/HTTPRoute/shop/c ranks/HTTPRoute/shop/b ranks/HTTPRoute/shop/c"},
		"route of a mesh": {[]snapshot.Change{{Old: third, New: route(3, "shop/c", `hostnames: [c.test], parentRefs: [{group: "", kind: Service, name: s}]`)}},
			"limit_ranks/HTTPRoute/shop/c ranks/HTTPRoute/shop/c"},
		"two removals": {[]snapshot.Change{{Old: third}, {Old: first}},
			"counts/shop host_claims/a.test host_claims/c.test limit_ranks/HTTPRoute/shop/a limit_ranks/HTTPRoute/shop/b limit_ranks/HTTPRoute/shop/c " +
				"ranks/HTTPRoute/shop/a ranks/HTTPRoute/shop/b ranks/HTTPRoute/shop/c"},
		"route without a limit": {[]snapshot.Change{{New: route(1, "bank/a", "")}}, "counts/bank ranks/HTTPRoute/bank/a"},
		"last Host":             {[]snapshot.Change{{Old: host}}, "counts/bank host_claims/h.test hosts/h.test ranks/Host/bank/h"},
		"renamed Host": {[]snapshot.Change{{Old: host, New: created(t, 1, "Host", "bank/h", "hostname: i.test")}},
			"host_claims/h.test host_claims/i.test hosts/h.test hosts/i.test ranks/Host/bank/h"},
		"Service": {[]snapshot.Change{{Old: service, New: created(t, 1, "Service", "shop/s", "ports: [{port: 81}]")}}, "services/shop/s"},
		"grant": {[]snapshot.Change{{Old: grant, New: created(t, 1, "ReferenceGrant", "other/g", strings.Replace(grantToShop, "shop", "bank", 1))}},
			"grants/other ranks/ReferenceGrant/other/g"},
	} {
		x := indexOf(all...)
		s := NewStore(x, nil)
		readAs(t, s, "", "chancery index") // fills the caches
		var changed []string
		for key := range x.Update(c.changes) {
			if key.Name != "" {
				changed = append(changed, key.Table+"/"+key.Name)
			}
		}
		slices.Sort(changed)
		testenv.Equal(t, name, strings.Join(changed, " "), c.want)

		now := slices.Clone(all)
		for _, change := range c.changes {
			now = append(slices.DeleteFunc(now, func(o *snapshot.Object) bool { return o == change.Old }), change.New)
		}
		rebuilt := NewStore(indexOf(now...), nil)
		for _, path := range []string{"chancery index", "inventory"} {
			testenv.Equal(t, name, readAs(t, s, "", path), readAs(t, rebuilt, "", path))
		}
	}
}

func TestTenantReadsOnlyItsOwnEntries(t *testing.T) {
	t.Parallel()
	embedded := func(id, parent string) *snapshot.Object {
		o := created(t, 9, "Mapping", id, "prefix: /, service: s")
		o.Parent = &snapshot.Object{Ref: snapshot.Ref{Namespace: parent}}
		return o
	}
	assumed := created(t, 1, "Mapping", "shop/assumed", "prefix: /, service: s")
	assumed.Assumed = true
	foreignHost := &snapshot.Object{Ref: snapshot.Ref{Group: "example.com", Kind: "Host", Namespace: "shop", Name: "f"}, Raw: []byte("{}")}
	x := indexOf(created(t, 0, "Host", "shop/h", "hostname: h.test"), created(t, 1, "Host", "bank/h", "hostname: h.test"),
		created(t, 1, "Service", "shop/s", "ports: [{port: 80}]"), created(t, 1, "ReferenceGrant", "other/g", grantToShop),
		assumed, foreignHost, embedded("shop/forged", "bank"), embedded("shop/own", "shop"), embedded("shop/platform", "default"))
	base := ast.MustParseTerm(`{"team": {"index": 1}, "chancery": {"extra": 2}}`).Value.(ast.Object)
	for name, c := range map[string]struct{ tenant, path, want string }{
		"counts":               {"", "chancery index counts", `{"": {"ReferenceGrant": 1}, "bank": {"Host": 1}, "shop": {"Host": 1, "Mapping": 2}}`},
		"own counts":           {"bank", "chancery index counts", `{"bank": {"Host": 1}}`},
		"own ranks":            {"bank", "chancery index ranks", `{"Host/bank/h": 1}`},
		"entry without a name": {"", "chancery index counts  ReferenceGrant", "1"},
		"no age":               {"", "chancery index hosts h.test 0 created", `""`},
		"own claim":            {"bank", "chancery index hosts h.test 0 created", `"2000-01-01T00:00:00Z"`},
		"claim of every API":   {"bank", "chancery index host_claims h.test 0 tenant", `"bank"`},
		"other Host kinds":     {"", "chancery index hosts *", ""},
		"name in a list":       {"", "chancery index hosts h.test first", ""},
		"port":                 {"shop", "chancery index services shop/s ports 0 port", "80"},
		"foreign Service":      {"bank", "chancery index services shop/s", ""},
		"missing Service":      {"shop", "chancery index services shop/t", ""},
		"grant to the tenant":  {"shop", "chancery index grants other 0 from 0 namespace", `"shop"`},
		"grant to another":     {"bank", "chancery index grants other", ""},
		"unknown table":        {"", "chancery index colors", ""},
		"bundle":               {"", "team", `{"index": 1}`},
		"bundle's own index":   {"", "team index", "1"},
		"next to the index":    {"", "chancery extra", "2"},
		"bundle for a tenant":  {"shop", "team", ""},
		"inventory":            {"", "inventory namespace shop v1 Service s kind", `"Service"`},
		"unknown in inventory": {"", "inventory other shop", ""},
		"tenant's inventory":   {"shop", "inventory", ""},
	} {
		s := NewStore(x, base)
		// A whole table that one reader has cached must not reach the next.
		readAs(t, s, "shop", "chancery index")
		readAs(t, s, "", "chancery index")
		testenv.Equal(t, name, readAs(t, s, c.tenant, c.path), c.want)
	}
}

func TestRootJoinsTheIndexAndTheDataOfBundles(t *testing.T) {
	t.Parallel()
	x := New(tenants())
	plain := NewStore(x, nil)
	bundled := NewStore(x, ast.MustParseTerm(`{"inventory": 1}`).Value.(ast.Object))
	chancery := `{"index": ` + readAs(t, plain, "", "chancery index") + "}"
	for name, c := range map[string]struct {
		store              *Store
		tenant, path, want string
	}{
		"no bundle":            {plain, "", "", `{"chancery": ` + chancery + "}"},
		"no bundle, other key": {plain, "", "team", ""},
		"bundle":               {bundled, "", "", `{"chancery": ` + chancery + `, "inventory": 1}`},
		"bundle and a tenant":  {bundled, "shop", "", `{"chancery": ` + chancery + "}"},
		"chancery":             {bundled, "", "chancery", chancery},
		"bundle's inventory":   {bundled, "", "inventory", "1"},
	} {
		testenv.Equal(t, name, readAs(t, c.store, c.tenant, c.path), c.want)
	}
	_, err := plain.Read(t.Context(), nil, nil)
	testenv.Equal(t, "foreign transaction", fmt.Sprint(err), "unknown transaction")
}

func TestReadingCachesAndRecordsItsEntries(t *testing.T) {
	t.Parallel()
	x := indexOf()
	s, r := NewStore(x, nil), &Reading{Visible: map[Key]ast.Value{}}
	_, err := s.Read(t.Context(), r, storage.Path{"chancery", "index", Tenants, "shop", "owner"})
	testenv.Equal(t, "error", err, nil)
	testenv.Equal(t, "cached", slices.Collect(maps.Keys(r.Visible)), []Key{{Tenants, "shop"}})

	readAs(t, s, "", "inventory")
	changed := x.Update([]snapshot.Change{{New: created(t, 1, "Service", "shop/s", "")}})
	_, isReported := changed[inventoryKey("shop")]
	testenv.Equal(t, "change of the inventory", isReported, true)
	secret := &snapshot.Object{Ref: snapshot.Ref{Kind: "Secret", Namespace: "shop", Name: "s"}}
	testenv.Equal(t, "changes by a Secret", len(x.Update([]snapshot.Change{{New: secret}})), 0)
}

func TestInventoryHasOnlyKnownKindsOtherThanPolicies(t *testing.T) {
	t.Parallel()
	for kind, want := range map[snapshot.GroupKind]bool{snapshot.KindService: true, api.KindTenant: false, {Group: "a.test", Kind: "App"}: false} {
		testenv.Equal(t, kind.Kind, InInventory(kind), want)
	}
}

func TestObjectsOfEveryAPIClaimHosts(t *testing.T) {
	t.Parallel()
	const mapping = "prefix: /, service: s, "
	for name, c := range map[string]struct {
		kind, spec string
		want       []string
	}{
		"no host":        {"Mapping", mapping, nil},
		"deprecated":     {"Mapping", mapping + "host: A.test", []string{"a.test"}},
		"regex":          {"Mapping", mapping + "host: a.*, host_regex: true", nil},
		"name and regex": {"Mapping", mapping + "hostname: b.test, host: a.*, host_regex: true", []string{"b.test"}},
		"HTTP listener":  {"Gateway", "gatewayClassName: c, listeners: [{name: a, port: 1, protocol: HTTP}]", []string{"*"}},
		"TCP and UDP":    {"Gateway", "gatewayClassName: c, listeners: [{name: a, port: 1, protocol: TCP}, {name: b, port: 1, protocol: UDP}]", nil},
		"Ingress":        {"Ingress", "rules: [{host: a.test}], tls: [{hosts: [b.test]}]", []string{"a.test", "b.test"}},
		"custom object":  {"App", "rules: [{host: a.test}]", nil},
	} {
		testenv.Equal(t, name, claimedHosts(created(t, 0, c.kind, "a", c.spec)), c.want)
	}
}

func TestMalformedGrantIsHiddenFromOtherTenants(t *testing.T) {
	t.Parallel()
	for _, raw := range []string{`{"spec": 1}`, `{"spec": {}}`, `{"spec": {"from": 1}}`, `{}`, `[]`} {
		grant := &snapshot.Object{Ref: snapshot.Ref{Group: kindGrant.Group, Kind: kindGrant.Kind, Namespace: "bank", Name: "g"}, Raw: []byte(raw)}
		testenv.Equal(t, raw, readAs(t, NewStore(indexOf(grant), nil), "shop", "chancery index grants"), "{}")
	}
}
