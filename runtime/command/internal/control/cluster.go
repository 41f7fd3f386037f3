package control

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	coordination "k8s.io/client-go/kubernetes/typed/coordination/v1"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/cluster/replicas"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

// clusterStatus prints every replica in Chancery's namespace, or in all namespaces if that is unknown.
func clusterStatus(ctx context.Context, env *cli.Env, format string) error {
	config, err := setup.ClusterConfig(env)
	if err != nil {
		return cli.Usage("--cluster needs a Kubernetes cluster: %w; set KUBECONFIG", err)
	}
	config.Timeout = 30 * time.Second
	client, err := coordination.NewForConfig(config)
	if err != nil {
		return cli.Failure("create the Kubernetes client: %w", err)
	}
	members, err := replicas.Members(ctx, client.Leases(setup.KnownNamespace(env.Settings)))
	if err != nil {
		return cli.Failure("cannot list the replicas: %w", err)
	}
	if len(members) == 0 {
		return cli.Failure("no replicas found; check --namespace, and that Chancery's Role allows it to list and create Leases")
	}
	agree, hashes := true, map[string]string{}
	for _, m := range members {
		if !m.Unresponsive && m.ConfigHash != "" {
			agree = agree && cmp.Or(hashes[m.Installation()], m.ConfigHash) == m.ConfigHash
			hashes[m.Installation()] = m.ConfigHash
		}
	}
	if format == "json" {
		return reportformat.JSON(env.Out, map[string]any{"replicas": members, "agree": agree})
	}
	return writeReplicas(env.Out, members, agree)
}

func writeReplicas(out io.Writer, members []replicas.Member, agree bool) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NAMESPACE\tID\tREPLICA\tSTATUS\tCONFIG HASH\tENVOYS\tERRORS\tVERSION\tAGE")
	for _, m := range members {
		state := "NotReady"
		if m.Unresponsive {
			state = "Unresponsive"
		} else if m.Ready {
			state = "Ready"
		}
		if m.Leader {
			state += ",Leader"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%d\t%d\t%s\t%s\n", m.Namespace, m.AmbassadorID, m.Name, state, cmp.Or(m.ConfigHash, "-"), m.Proxies, m.Errors, m.Version, ago(m.Started))
	}
	if !agree {
		fmt.Fprintln(w, "\nThe replicas serve different configurations. This is normal for a few seconds after a change.")
	}
	return w.Flush()
}
