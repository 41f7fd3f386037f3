package setup

import (
	"fmt"

	"github.com/chancery-gateway/chancery/policies/supply"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/oci"
)

// PushHelp ends the help text of the push commands.
const PushHelp = `
REFERENCE is REGISTRY/REPOSITORY:TAG. The command prints the reference by digest, which you can sign with cosign and
deploy. Credentials come from "docker login" or $DOCKER_CONFIG. Use --source-ca for a registry with a private CA.`

// Push checks the reference, runs upload and prints its result.
func Push(env *cli.Env, reference string, upload func(supply.Remote) (string, error)) error {
	if err := oci.CheckReference(reference); err != nil {
		return cli.Usage("%w", err)
	}
	remote, err := load.Remote(env.Settings)
	if err != nil {
		return err
	}
	pushed, err := upload(remote)
	if err != nil {
		return cli.Failure("push to %s: %s", reference, snapshot.RedactURLs(err.Error()))
	}
	_, err = fmt.Fprintln(env.Out, pushed)
	return err
}
