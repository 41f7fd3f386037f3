package session

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/dynamic"
	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/rest"

	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/podinput"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/tenantreport"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// configureCluster completes the settings with those of the installation, and selects the part of the cluster to read. A user
// without rights in the whole cluster reads the given namespaces, that of --namespace, and those of their tenants and the platform.
func (sess *Session) configureCluster(ctx context.Context, c *input.Cluster, namespaces []string) error {
	s := sess.Settings
	client, err := coordination.NewForConfig(c.Config)
	if err != nil {
		return err
	}
	var selected string
	if s.IsSet("namespace") {
		selected, namespaces = s.Namespace, append(namespaces, s.Namespace)
	}
	members, err := replicas.Members(ctx, client.Leases(selected))
	forbidden := apierrors.IsForbidden(err)
	if err != nil && !forbidden {
		return err
	}
	if forbidden || selected != "" {
		if c.Reports, err = sess.tenantReports(ctx, c.Config, namespaces); err != nil {
			return err
		}
	}
	switch {
	case len(members) == 0 && len(c.Reports) > 0:
		err = sess.inheritFromReport(c, c.Reports[0])
	case forbidden:
		fmt.Fprintln(sess.Err, "note: the installation's settings are unknown; pass them as flags, or set --namespace and allow listing Leases there")
	default:
		err = sess.inheritFromReplicas(c, members)
	}
	for _, r := range c.Reports {
		namespaces = append(namespaces, r.Grants.Namespaces...)
	}
	if len(c.Reports) > 0 { // Otherwise the platform's namespaces are unknown.
		c.PlatformNamespaces = s.PlatformNamespaces()
		namespaces = append(namespaces, c.PlatformNamespaces...)
	}
	slices.Sort(namespaces)
	c.Options, c.ID, c.Platform = setup.KubeOptions(sess.Env, c.Config, nil), s.AmbassadorID, s.Namespace
	c.Fallback = strings.Join(slices.Compact(namespaces), " ")
	return err
}

// tenantReports returns the installation's readable reports in the namespaces.
func (sess *Session) tenantReports(ctx context.Context, config *rest.Config, namespaces []string) (reports []*tenantreport.Report, err error) {
	config = rest.CopyConfig(config)
	config.QPS = -1
	client, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, err
	}
	for _, namespace := range namespaces {
		r, err := tenantreport.Read(ctx, client, namespace, sess.Settings.AmbassadorID)
		if err != nil {
			return nil, err
		} else if r != nil {
			reports = append(reports, r)
		}
	}
	return reports, nil
}

// inheritFromReport takes the settings from a TenantReport. It replaces --namespace, which names a namespace without an
// installation here, because that namespace would get the platform's authority.
func (sess *Session) inheritFromReport(c *input.Cluster, r *tenantreport.Report) error {
	s := sess.Settings
	s.Namespace = r.Installation.Namespace
	source := "the installation in namespace " + r.Installation.Namespace
	pods := &podinput.Input{}
	if text, isListed := r.Installation.Settings[podinput.ReportKey]; isListed {
		if err := json.Unmarshal([]byte(text), &pods.Translators); err != nil {
			return fmt.Errorf("the TenantReport of tenant %s has an invalid list of translators: %w", r.Tenant, err)
		}
	}
	err := sess.Settings.Inherit(r.Installation.Settings, source)
	sess.usePodInput(c, pods, "the grants of tenant "+r.Tenant+" and the settings of "+source)
	return err
}

// inheritFromReplicas takes the settings from the newest replica of the installation, if there is one.
func (sess *Session) inheritFromReplicas(c *input.Cluster, members []replicas.Member) error {
	members = slices.DeleteFunc(members, func(m replicas.Member) bool { return m.AmbassadorID != sess.Settings.AmbassadorID })
	if slices.ContainsFunc(members, func(m replicas.Member) bool { return !m.Unresponsive }) {
		members = slices.DeleteFunc(members, func(m replicas.Member) bool { return m.Unresponsive })
	}
	if len(members) == 0 {
		sess.noteNoInstallation()
		return nil
	}
	newest := members[len(members)-1]
	if other := members[0].Namespace; other != newest.Namespace {
		return fmt.Errorf("namespaces %s and %s both have an installation; select one with --namespace", other, newest.Namespace)
	}
	noteOutdatedPod(sess.Err, members)
	c.Unseen = append(c.Unseen, webhookWarnings(members)...)
	source := "the installation in namespace " + newest.Namespace
	err := sess.Settings.Inherit(newest.Settings, source)
	sess.usePodInput(c, podInputOf(members), "the settings of "+source)
	return err
}

// podInputOf returns the input of the newest replica that has loaded it.
func podInputOf(members []replicas.Member) *podinput.Input {
	for _, m := range slices.Backward(members) {
		if m.Input == nil || !m.Input.IsLoading {
			return cmp.Or(m.Input, &podinput.Input{})
		}
	}
	return members[len(members)-1].Input
}

// webhookWarnings returns each warning of the running replicas once. The user may not be allowed to read the webhook's configuration.
func webhookWarnings(members []replicas.Member) (warnings []snapshot.Diagnostic) {
	for _, m := range members {
		for _, message := range m.WebhookWarnings {
			d := problem.NoReviewsWithMessage(message)
			if !m.Unresponsive && !slices.Contains(warnings, d) {
				warnings = append(warnings, d)
			}
		}
	}
	return warnings
}

// noteNoInstallation reports that the flags select no installation. That is not an error, because a check can precede it.
func (sess *Session) noteNoInstallation() {
	s := sess.Settings
	where := "the cluster"
	switch {
	case s.IsSet("namespace"):
		where = "namespace " + s.Namespace
	case !s.IsSet("ambassador-id"):
		return
	}
	fmt.Fprintf(sess.Err, "note: %s has no running installation with the ID %q, so the default settings apply; "+
		"check --namespace and --ambassador-id\n", where, s.AmbassadorID)
}
