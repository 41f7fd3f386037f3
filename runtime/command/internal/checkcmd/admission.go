package checkcmd

import (
	"context"
	"io"
	"os"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/session"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/server/admission"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

// reviewAdmission prints the webhook's response to an AdmissionReview. The exit code is 0 if the object is allowed, and 1
// if it is rejected.
func reviewAdmission(ctx context.Context, sess *session.Session, file string, paths []string) error {
	data, err := readInput(sess.Env, file)
	if err != nil {
		return &cli.Status{Code: cli.ExitUsage, Err: err}
	}
	if err := sess.LoadPolicies(ctx); err != nil {
		return err
	}
	sess.Input.Assume = false // the webhook sees the cluster as it is
	in, err := sess.Read(ctx, paths)
	if err != nil {
		return err
	}
	cluster := in.Snapshot
	end, err := sess.LoadModules(ctx, cluster)
	if err != nil {
		return err
	}
	defer end()
	sess.Fallbacks = evaluate.Serving(cluster)
	e, err := load.Evaluator(ctx, sess.Config())
	if err != nil {
		return err
	}
	defer e.Close()
	response, allowed, err := admission.Offline(ctx, e, cluster, data)
	if err != nil {
		return cli.Usage("%s: %w", file, err)
	}
	if err := reportformat.JSON(sess.Out, response); err != nil {
		return cli.Failure("writing the response: %w", err)
	}
	if !allowed {
		return &cli.Status{Code: cli.ExitErrors}
	}
	return nil
}

func readInput(env *cli.Env, file string) ([]byte, error) {
	if file == "-" {
		return io.ReadAll(env.In)
	}
	return os.ReadFile(file)
}
