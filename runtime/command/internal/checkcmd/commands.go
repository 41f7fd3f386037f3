// Package checkcmd implements the commands that evaluate manifests once: check, compile, diff, explain, replay, review, routes,
// tenants and test.
package checkcmd

import (
	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/discover"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
)

// Commands returns the commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{
		session.ReadingFiles(env, compileCommand),
		discover.Previewing(env, checkCommand),
		discover.Previewing(env, routesCommand),
		session.Previewing(env, diffCommand),
		discover.Previewing(env, explainCommand),
		discover.Previewing(env, testCommand),
		discover.Previewing(env, replayCommand),
		session.Previewing(env, tenantsCommand),
		reviewCommand(session.New(env)),
	}
}
