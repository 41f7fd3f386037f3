package environment

import (
	"context"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file makes an environment of each cluster to which Argo CD deploys.

// separates reports whether each of the destinations is an environment.
func (o Options) separates(destinations []string) bool {
	return o.Follower.Destination == "" && len(destinations) > 1 && gitops.AreDistinct(destinations)
}

func destinationsOf(targets []*target) (all []string) {
	for _, k := range targets {
		all = append(all, k.destinations...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// renderDestinations sets the parts of a target, which itself gets their sum.
func (t *tree) renderDestinations(ctx context.Context, k *target) error {
	unrendered := *k
	k.parts, k.objects, k.releases, k.gaps = map[string]*target{}, nil, nil, 0
	for _, cluster := range k.destinations {
		r, err := t.Follower.ForDestination(cluster, k.destinations).RenderSources(ctx, t.side, k.sources)
		if err != nil {
			return err
		}
		part := new(unrendered) // It shares the map of files.
		t.record(part, r)
		k.parts[cluster] = part
		k.objects = append(k.objects, part.objects...)
		k.releases = append(k.releases, part.releases...)
		k.digest += part.digest
	}
	// An environment that cannot use the parts has a gap for each further cluster.
	k.isEntry, k.hasDeployer, k.mayReadMore = true, true, true
	return nil
}

// forDestination returns the part of a target for a cluster, or the whole target for "".
func (t *target) forDestination(cluster string) *target {
	if part := t.parts[cluster]; part != nil {
		return part
	}
	return t
}

// deployApart reports whether two files have different Applications for different clusters, as wiki-dev.yaml and wiki-prod.yaml do.
func deployApart(a, b *target) bool {
	isApplicationFile := func(k *target) bool { return k.isPlain && len(k.destinations) > 0 }
	sharesCluster := func(cluster string) bool { return slices.Contains(b.destinations, cluster) }
	sharesApplication := func(o snapshot.Ref) bool { return isApplication(o) && slices.Contains(b.objects, o) }
	return isApplicationFile(a) && isApplicationFile(b) &&
		!slices.ContainsFunc(a.destinations, sharesCluster) && !slices.ContainsFunc(a.objects, sharesApplication)
}

// environments returns one for each destination of the group. With several entry points, its name is ENTRY@DESTINATION.
func (g group) environments(o Options, groups []group) (all []Environment) {
	destinations := destinationsOf(slices.Concat(g.own, g.shared))
	if !o.separates(destinations) {
		return []Environment{g.environment(groups, "")}
	}
	for _, cluster := range destinations {
		e := g.environment(groups, cluster)
		e.Name, e.Destination, e.Destinations = snapshot.RedactURLs(cluster), cluster, destinations
		isTaken := slices.ContainsFunc(groups, func(other group) bool { return other.name == cluster })
		if isOnlyEntry := g.path == "."; !isOnlyEntry || isTaken {
			e.Name = g.name + "@" + e.Name
		}
		all = append(all, e)
	}
	return all
}
