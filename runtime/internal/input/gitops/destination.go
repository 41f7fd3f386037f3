package gitops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/snapshot"
)

// inCluster is the name of the cluster that Argo CD runs in.
const inCluster = "in-cluster"

func (spec applicationSpec) cluster() string {
	return clusterName(cmp.Or(spec.Destination.Name, spec.Destination.Server))
}

func clusterName(nameOrServer string) string {
	if nameOrServer == "" || strings.HasPrefix(normalizeURL(nameOrServer), "kubernetes.default.svc") {
		return inCluster
	}
	return strings.TrimSuffix(nameOrServer, "/")
}

// clustersOf returns the destinations of the Applications among the objects.
func clustersOf(objects []*object) (clusters []string) {
	for _, o := range objects {
		if o.ref.GroupKind() == find.KindApplication {
			spec, _ := specOf[applicationSpec](o) // its step reports an invalid spec
			clusters = append(clusters, spec.cluster())
		}
	}
	return clusters
}

// chooseDestination selects the cluster to follow when the first Applications appear: the user's, Argo CD's own, or else the first one.
func (w *walk) chooseDestination(wave []*object) {
	if w.destination != nil {
		return
	}
	switch clusters := clustersOf(wave); {
	case w.separate != nil:
		w.destination = []string{w.Destination}
	case w.Destination != "":
		for name := range strings.SplitSeq(w.Destination, ",") {
			w.destination = append(w.destination, clusterName(name))
		}
	case slices.Contains(clusters, inCluster):
		w.destination = []string{inCluster}
	case len(clusters) > 0:
		w.destination = clusters[:1]
	}
}

// findRoots looks for a custom name of Argo CD's own cluster among the first Applications. It is the only destination of those that
// deploy to Argo CD's namespace, or else of all. With several destinations, each cluster may run its own Argo CD.
func (w *walk) findRoots(wave []*object) {
	if w.roots != nil || clustersOf(wave) == nil {
		return
	}
	w.roots = slices.DeleteFunc(slices.Clone(wave), func(o *object) bool { return o.ref.GroupKind() != find.KindApplication })
	if slices.ContainsFunc(w.roots, deploysToOwnNamespace) {
		w.roots = slices.DeleteFunc(w.roots, func(o *object) bool { return !deploysToOwnNamespace(o) })
	}
	if len(slices.Compact(clustersOf(w.roots))) > 1 || slices.Contains(clustersOf(wave), inCluster) {
		w.roots = []*object{}
	}
}

func deploysToOwnNamespace(application *object) bool {
	spec, _ := specOf[applicationSpec](application) // its step reports an invalid spec
	return spec.Destination.Namespace == application.ref.Namespace
}

// deploysToArgo reports whether an Application deploys to Argo CD's own cluster, where it can create further Applications.
func (w *walk) deploysToArgo(application *object) bool {
	cluster := clustersOf([]*object{application})[0]
	if len(w.roots) == 0 || cluster != clustersOf(w.roots[:1])[0] {
		return cluster == inCluster
	}
	isSame := func(root *object) bool { return root.ref == application.ref }
	return slices.ContainsFunc(w.roots, isSame) || deploysToOwnNamespace(application)
}

// checkDestination returns an error if --destination selects no Application, so that a misspelled name does not pass every check.
func (p *pass) checkDestination() error {
	clusters := slices.Compact(slices.Sorted(slices.Values(clustersOf(p.all))))
	isSelected := func(cluster string) bool { return slices.Contains(p.destination, cluster) }
	if p.Destination == "" || p.separate != nil || slices.ContainsFunc(clusters, isSelected) {
		return nil
	}
	return fmt.Errorf("--destination %s matches no Application; the destinations are: %s", p.Destination, cmp.Or(strings.Join(clusters, ", "), "none"))
}

// noteOtherCluster lists an Application that --destination leaves out.
func (s *step) noteOtherCluster(cluster string) {
	if s.separate != nil { // The environment of that cluster has these results.
		s.gaps, s.unlocated, s.unapplied, s.diagnostics, s.releases = nil, nil, nil, nil, nil
		return
	}
	help := "if that is the same cluster, pass --destination " + s.Destination + "," + cluster
	s.diagnostics = append(s.diagnostics, s.diagnostic(snapshot.Info, OtherCluster, "spec.destination", "it deploys to another cluster, "+cluster, help))
}

// ForDestination is Fresh for one of several clusters, each of which the caller renders. With none, it is the same as Fresh.
func (f *Follower) ForDestination(cluster string, all []string) *Follower {
	fresh := f.Fresh()
	if len(all) > 0 {
		fresh.Destination, fresh.separate = cluster, all
	}
	return fresh
}

// AreDistinct reports whether destinations are different clusters. A name and a server's URL can stand for the same one.
func AreDistinct(clusters []string) bool {
	isServer := func(cluster string) bool { return strings.Contains(cluster, "://") }
	isName := func(cluster string) bool { return !isServer(cluster) && cluster != inCluster }
	return !slices.ContainsFunc(clusters, isServer) || !slices.ContainsFunc(clusters, isName)
}

// mayLeaveOut reports whether the owner, which deploys to another cluster, needs no gap.
func (s *step) mayLeaveOut(cluster string) bool {
	if s.separate == nil {
		return s.Destination != ""
	}
	return slices.Contains(s.separate, cluster) && !s.dependsOnDestination(s.owner)
}

// dependsOnDestination reports whether the run for another cluster misses an Application. Of the other clusters' objects, a run
// follows only the Applications and ApplicationSets in Argo CD's own. An Application that a remote cluster deploys to a further
// cluster therefore stays a gap.
func (w *walk) dependsOnDestination(o *object) bool {
	for child := o; child.deployer != nil; child = child.deployer {
		for _, cluster := range clustersOf([]*object{child.deployer}) {
			// Below a custom name, in-cluster is a second name of the same cluster, so it must not become another environment.
			isSecondName := cluster != inCluster && slices.Contains(clustersOf([]*object{o}), inCluster)
			if isSecondName || !w.deploysToArgo(child.deployer) || child.ref.Group != find.KindApplication.Group {
				return true
			}
		}
	}
	return false
}

// destinations returns those that can be rendered separately.
func (p *pass) destinations() []string {
	isLeftOut := func(o *object) bool { return o.ref.GroupKind() != find.KindApplication || p.dependsOnDestination(o) }
	return slices.Compact(slices.Sorted(slices.Values(clustersOf(slices.DeleteFunc(slices.Clone(p.all), isLeftOut)))))
}
