package ingress

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/chancery-gateway/chancery/snapshot"
	api "github.com/chancery-gateway/chancery/snapshot/api/v3alpha1"
	"github.com/chancery-gateway/chancery/snapshot/hostname"
	"github.com/chancery-gateway/chancery/snapshot/tenancy"
	"github.com/chancery-gateway/chancery/translators/internal/annotations"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// hostUsers decides whether an annotation may add a host. It has the objects that name hosts on the listeners of Ingresses, and is
// computed only while such an annotation exists.
type hostUsers struct {
	byPattern map[string][]hostUser
	byRegex   []hostUser
	// added has the requests for each name, oldest first.
	added map[string][]addedHost
}

type hostUser struct {
	*snapshot.Object
	// inTLS is set for a name in the tls list of an Ingress, and regex for a Mapping with host_regex.
	inTLS bool
	regex *regexp.Regexp
	// lacksClientCheck is set for a name in tls whose client certificates cannot be verified.
	lacksClientCheck bool
}

// routedHosts returns the hosts of an Ingress' rules in their order, without those that have only a temporary challenge.
func routedHosts(o *snapshot.Object) (hosts []string) {
	for _, r := range Spec(o).Rules {
		onlyChallenges := r.HTTP != nil && len(r.HTTP.Paths) > 0 && !claimsHost(&r)
		if r.Host != "" && !onlyChallenges {
			hosts = append(hosts, strings.ToLower(r.Host))
		}
	}
	return hosts
}

func (f *FrontEnd) hostUsers(v *snapshot.View) *hostUsers {
	u := &hostUsers{byPattern: map[string][]hostUser{}, added: map[string][]addedHost{}}
	for _, o := range slices.SortedFunc(v.List(Kind), snapshot.OldestFirst) {
		if !f.isOurs(o, v) || IsCanary(o) {
			continue
		}
		u.add(hostUser{Object: o}, routedHosts(o)...)
		for _, entry := range Spec(o).TLS {
			u.add(hostUser{Object: o, inTLS: true, lacksClientCheck: f.lacksClientCheck(o, entry.SecretName, v)}, entry.Hosts...)
		}
		for _, a := range addedHosts(o) {
			u.added[a.name] = append(u.added[a.name], a)
		}
	}
	for _, kind := range []snapshot.GroupKind{api.KindHost, api.KindMapping} {
		for o := range v.List(kind) {
			if f.emissary.Owns(o) {
				u.addEmissary(o)
			}
		}
	}
	for _, kind := range []snapshot.GroupKind{snapshot.KindFilterPolicy, snapshot.KindGatewayFilterPolicy} {
		for o := range v.List(kind) {
			for _, c := range cmp.Or(f.emissary.Lower(o, v), &ir.Fragments{}).Closures {
				u.add(hostUser{Object: o}, c.Host)
			}
		}
	}
	return u
}

// lacksClientCheck reports whether an Ingress asks for client certificates, but its CA or the Secret of a tls entry is unusable.
func (f *FrontEnd) lacksClientCheck(o *snapshot.Object, secret string, v *snapshot.View) bool {
	const key = nginxPrefix + "auth-tls-secret"
	if classify(o, key) != guardsHost || annotations.IsIgnored(o, key) {
		return false
	}
	if _, err := f.emissary.ClientCA(o, strings.TrimSpace(o.Annotations[key]), v); err != nil {
		return true
	}
	pair, err := f.emissary.ClientCertificate(o, o.Namespace+"/"+secret, v)
	return err != nil || pair == nil
}

// onlySuppliesCertificate reports whether the user gives its name neither a route nor a guard.
func (user hostUser) onlySuppliesCertificate() bool {
	return user.inTLS && rulePaths(user.Object)["*"] == nil && !hasEffect(user.Object, guardsHost)
}

func (u *hostUsers) addEmissary(o *snapshot.Object) {
	switch spec := o.Spec.(type) {
	case *api.HostSpec:
		u.add(hostUser{Object: o}, spec.Hostname)
	case *api.MappingSpec:
		if spec.Hostname != "" || !spec.DeprecatedHostRegex {
			u.add(hostUser{Object: o}, cmp.Or(spec.Hostname, spec.DeprecatedHost))
		} else if regex, err := regexp.Compile("^(?:" + spec.DeprecatedHost + ")$"); err == nil {
			u.byRegex = append(u.byRegex, hostUser{Object: o, regex: regex})
		}
	}
}

func (u *hostUsers) add(user hostUser, patterns ...string) {
	for _, pattern := range patterns {
		pattern = hostname.WithoutPort(strings.ToLower(pattern))
		if pattern != "*" {
			u.byPattern[pattern] = append(u.byPattern[pattern], user)
		}
	}
}

// covering returns the users of a name. An object without a grant for it does not count, or it could remove another tenant's alias.
func (u *hostUsers) covering(name string, grants *tenancy.Grants) (users []hostUser) {
	for pattern := range hostname.Covering(name) {
		users = append(users, u.byPattern[pattern]...)
	}
	for _, user := range u.byRegex {
		if user.regex.MatchString(name) {
			users = append(users, user)
		}
	}
	return slices.DeleteFunc(users, func(user hostUser) bool { return !mayRoute(grants, user.Namespace, name) })
}

func mayClaim(grants *tenancy.Grants, namespace, host string) bool {
	return !grants.Enforced() || grants.MayClaim(grants.Owner(namespace), host)
}

// mayRoute is like mayClaim, but a grant for a path of the host is enough.
func mayRoute(grants *tenancy.Grants, namespace, host string) bool {
	if mayClaim(grants, namespace, host) {
		return true
	}
	tenant := grants.Owner(namespace).Tenant
	if tenant == nil {
		return false
	}
	hasPath := slices.ContainsFunc(tenant.Paths, func(p tenancy.Path) bool { return p.Host == host })
	return hasPath || tenant.Has(tenancy.Path{Host: host})
}

// hostObstacle is the reason why a host is not added, and the other object that causes it, if any.
type hostObstacle struct {
	reason string
	cause  snapshot.Ref
}

// obstacle returns the zero value if the host is added.
func (u *hostUsers) obstacle(a addedHost, grants *tenancy.Grants) hostObstacle {
	namespace := a.by.Namespace
	for _, name := range []string{a.original, a.name} {
		if len(validation.IsDNS1123Subdomain(name)) > 0 {
			return hostObstacle{reason: fmt.Sprintf("%q is not an exact host name", name)}
		}
		if !mayClaim(grants, namespace, name) {
			return hostObstacle{reason: fmt.Sprintf("namespace %s has no grant for the whole host %q", namespace, name)}
		}
	}
	for _, user := range u.covering(a.name, grants) {
		if !user.inTLS { // From tls, the linker takes only the certificate.
			return hostObstacle{user.Ref.String() + " uses that name", user.Ref}
		}
		// An Ingress of the original host closes that host's routes, and so their copies.
		closesCopies := user.Namespace == namespace && slices.Contains(routedHosts(user.Object), a.original)
		if user.lacksClientCheck && !closesCopies {
			return hostObstacle{user.Ref.String() + " asks for client certificates on that name, but one of its Secrets is unusable", user.Ref}
		}
	}
	for _, older := range u.added[a.name] {
		if older == a {
			break
		}
		if mayClaim(grants, older.by.Namespace, a.name) {
			return hostObstacle{older.by.String() + " already adds it", older.by}
		}
	}
	for _, user := range u.covering(a.original, grants) {
		if user.onlySuppliesCertificate() {
			continue
		}
		hasExactName := slices.Contains(u.byPattern[a.original], user)
		if user.Namespace != namespace && hasExactName {
			return hostObstacle{fmt.Sprintf("namespace %s shares the host %q", user.Namespace, a.original), user.Ref}
		}
		// Only the Ingresses of the exact host are copied. Without a guarded Mapping for /admin, the alias would send /admin to
		// the route for /. It would also escape the client certificates of a wildcard.
		guardsByWildcard := !hasExactName && hasEffect(user.Object, guardsHost)
		hasUncopiedGuards := user.GroupKind() != Kind || guardsByWildcard
		if a.key == aliasKey && hasUncopiedGuards {
			return hostObstacle{fmt.Sprintf("it would lack the routes and guards that %s has for %q", user.Ref, a.original), user.Ref}
		}
	}
	return hostObstacle{}
}
