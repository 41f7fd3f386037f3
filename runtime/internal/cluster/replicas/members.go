package replicas

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
)

const (
	// memberKey is the label of each replica's Lease, and the annotation that holds its Member.
	memberKey = "chancery.dev/replica"
	heartbeat = 5 * time.Second
	// A replica counts as unresponsive after leaseDuration, and its Lease is deleted after leaseRetention.
	leaseDuration  = 20 * time.Second
	leaseRetention = 5 * time.Minute
)

// Member describes one replica.
type Member struct {
	Name         string    `json:"name"`
	Namespace    string    `json:"namespace"`
	AmbassadorID string    `json:"ambassadorId"`
	Version      string    `json:"version"`
	Started      time.Time `json:"started"`
	Renewed      time.Time `json:"renewed"`
	Status
	// Leader is set for the replica that writes the shared state. That is the oldest, because it knows the most previous versions.
	Leader       bool `json:"leader"`
	Unresponsive bool `json:"unresponsive"`
	// Settings holds the values that commands with --cluster inherit.
	Settings map[string]string `json:"settings,omitempty"`
	// Kinds are those of which the replica holds objects, as "plural.group".
	Kinds []string `json:"kinds,omitempty"`
	// Input is what only the replica's pod has, such as its policy sources.
	Input *podinput.Input `json:"input,omitempty"`

	lease string
}

// Status is the part of a Member that changes.
type Status struct {
	Ready bool `json:"ready"`
	// ConfigHash is empty until the replica has compiled a configuration.
	ConfigHash string `json:"configHash"`
	Proxies    int    `json:"proxies"`
	Errors     int    `json:"errors"`
	// Pools counts those of the proxies that belong to a named pool.
	Pools map[string]int `json:"pools,omitempty"`
	// NoListeners is set if the replica has compiled a configuration without listeners.
	NoListeners bool `json:"noListeners,omitempty"`
	// NACKs are those of the replica's own proxies, in split mode.
	NACKs []NACK `json:"nacks,omitempty"`
	// WebhookWarnings are the messages about an admission webhook that gets no reviews.
	WebhookWarnings []string `json:"webhookWarnings,omitempty"`
}

// Installation identifies the replicas that must agree with m.
func (m Member) Installation() string { return m.Namespace + "/" + m.AmbassadorID }

// Members returns the replicas, sorted by installation and age.
func Members(ctx context.Context, leases coordination.LeaseInterface) ([]Member, error) {
	list, err := leases.List(ctx, metav1.ListOptions{LabelSelector: memberKey})
	if err != nil {
		return nil, err
	}
	var members []Member
	for _, lease := range list.Items {
		var m Member
		if json.Unmarshal([]byte(lease.Annotations[memberKey]), &m) == nil {
			m.Namespace, m.lease, m.Unresponsive = lease.Namespace, lease.Name, time.Since(m.Renewed) > leaseDuration
			members = append(members, m)
		}
	}
	slices.SortFunc(members, func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Installation(), b.Installation()), a.Started.Compare(b.Started), cmp.Compare(a.lease, b.lease))
	})
	led := map[string]bool{}
	for i, m := range members {
		if !led[m.Installation()] && !m.Unresponsive && m.ConfigHash != "" {
			led[m.Installation()], members[i].Leader = true, true
		}
	}
	return members, nil
}

// isPeer reports whether m is another running replica of this installation.
func (r *Replica) isPeer(m Member) bool {
	return m.lease != r.self.lease && m.AmbassadorID == r.self.AmbassadorID && !m.Unresponsive
}

// PeerServes reports whether another replica may serve objects of a kind, named "plural.group".
func (r *Replica) PeerServes(ctx context.Context, kind string) bool {
	ctx, cancel := context.WithTimeout(ctx, leaseDuration)
	defer cancel()
	members, err := Members(ctx, r.leases)
	if err != nil {
		return !apierrors.IsForbidden(err) // A Role without Leases must not prevent every start.
	}
	return slices.ContainsFunc(members, func(m Member) bool {
		return r.isPeer(m) && m.ConfigHash != "" && slices.Contains(m.Kinds, kind)
	})
}

// isRenewalDue reports whether the Lease is old, or lacks a change that a starting replica depends on.
func (r *Replica) isRenewalDue(status func() Status) bool {
	if time.Since(r.self.Renewed) >= heartbeat || !slices.Equal(r.Kinds(), r.self.Kinds) {
		return true
	}
	if r.self.Input.IsLoading && !r.Input().IsLoading {
		return true
	}
	return !r.self.ServesListeners() && !reflect.DeepEqual(status(), r.self.Status)
}

// renew creates or updates this replica's Lease.
func (r *Replica) renew(ctx context.Context, status Status) error {
	r.self.Status, r.self.Kinds, r.self.Renewed = status, r.Kinds(), time.Now()
	r.self.Input = r.Input()
	member, err := json.Marshal(r.self)
	if err != nil {
		return err
	}
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: r.self.lease, Labels: map[string]string{memberKey: ""}, Annotations: map[string]string{memberKey: string(member)}},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &r.self.Name, RenewTime: &metav1.MicroTime{Time: r.self.Renewed}},
	}
	old, err := r.leases.Get(ctx, lease.Name, metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		// Listing first keeps a replica with an outdated Role from creating a Lease that it cannot delete.
		if _, err = r.isLeader(ctx); err == nil {
			_, err = r.leases.Create(ctx, lease, metav1.CreateOptions{})
		}
	case err == nil:
		lease.ResourceVersion = old.ResourceVersion
		_, err = r.leases.Update(ctx, lease, metav1.UpdateOptions{})
	}
	return err
}

// isLeader also deletes the Leases of replicas that were killed.
func (r *Replica) isLeader(ctx context.Context) (leader bool, err error) {
	r.pruned = time.Now()
	members, err := Members(ctx, r.leases)
	for _, m := range members {
		if m.lease == r.self.lease {
			leader = m.Leader
		} else if time.Since(m.Renewed) > leaseRetention {
			_ = r.leases.Delete(ctx, m.lease, metav1.DeleteOptions{}) // The next call tries again.
		}
	}
	return leader, err
}
