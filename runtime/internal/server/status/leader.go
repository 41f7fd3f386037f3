package status

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"

	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// LeaseName returns the name of an installation's Lease. Characters that are not valid in an object name become '-'.
func LeaseName(id string) string {
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || r == '-' {
			return r
		}
		return '-'
	}, strings.ToLower(id))
	return "chancery-" + name + "-leader"
}

// leaseTimes returns Kubernetes' usual 15, 10 and 2 seconds for the default of Options.Lease.
//
// With jitter, a candidate polls every 1 to 2.2 retry periods. It can notice the last renewal that late, and take over that long after
// the duration. The sum stays within Options.Lease of the leader's death.
func (w *Writer) leaseTimes() (duration, renewDeadline, retryPeriod time.Duration) {
	step := w.options.Lease / 25
	return 15 * step, 10 * step, 2 * step
}

// Run takes part in leader election until ctx ends, and writes statuses while this replica is the leader. It joins the
// election after the first observation: a pod that never gets a configuration would hold the Lease and write nothing.
func (w *Writer) Run(ctx context.Context) error {
	ctx = klog.NewContext(ctx, logr.Discard()) // the relevant events are logged below
	duration, renewDeadline, retryPeriod := w.leaseTimes()
	config := rest.CopyConfig(w.options.Config)
	config.Timeout = renewDeadline / 2 // One request that hangs must not cost the Lease.
	leases, err := coordination.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("creating the API server client: %w", err)
	}
	lock := &resourcelock.LeaseLock{
		LeaseMeta:  metav1.ObjectMeta{Name: LeaseName(w.options.ID), Namespace: w.options.Namespace},
		Client:     leases,
		LockConfig: resourcelock.ResourceLockConfig{Identity: w.options.Identity},
	}
	if _, err := leases.Leases(lock.LeaseMeta.Namespace).Get(ctx, lock.LeaseMeta.Name, metav1.GetOptions{}); apierrors.IsForbidden(err) {
		w.options.Log.Warn("cannot write statuses without permission to read and update the Lease", "lease", lock.LeaseMeta.Namespace+"/"+lock.LeaseMeta.Name, "error", err)
	}
	for !w.hasObservation() {
		select {
		case <-ctx.Done():
			return nil
		case <-w.changed:
		}
	}
	for ctx.Err() == nil {
		elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: duration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod, ReleaseOnCancel: true,
			Callbacks: leaderelection.LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context) {
					w.options.Log.Info("this replica is now the status writer", "identity", w.options.Identity)
					w.lead(ctx)
				},
				OnStoppedLeading: func() {},
			},
		})
		if err != nil {
			return fmt.Errorf("leader election: %w", err)
		}
		elector.Run(ctx)
		delay.Sleep(ctx, time.Second)
	}
	return nil
}
