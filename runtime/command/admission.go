package command

import (
	"context"
	"io"
	"os"

	"github.com/chancery-gateway/chancery/runtime/command/internal/admission"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
)

// reviewAdmission prints the webhook's response to an AdmissionReview. The exit code is 0 if the object is allowed, and 1
// if it is rejected.
func (a *app) reviewAdmission(ctx context.Context, file string, paths []string) error {
	data, err := a.readInput(file)
	if err != nil {
		return &status{exitUsage, err}
	}
	if err := a.loadPolicies(ctx); err != nil {
		return err
	}
	a.input.Assume = false // the webhook sees the cluster as it is
	in, err := a.read(ctx, paths)
	if err != nil {
		return err
	}
	cluster := in.Snapshot
	end, err := a.loadModules(ctx, cluster)
	if err != nil {
		return err
	}
	defer end()
	a.fallbacks = evaluate.Serving(cluster)
	e, err := a.offline(ctx, a.config())
	if err != nil {
		return err
	}
	defer e.Close()
	response, allowed, err := admission.Offline(ctx, e, cluster, data)
	if err != nil {
		return usage("%s: %w", file, err)
	}
	if err := writeJSON(a.out, response); err != nil {
		return failure("writing the response: %w", err)
	}
	if !allowed {
		return &status{code: exitErrors}
	}
	return nil
}

func (a *app) readInput(file string) ([]byte, error) {
	if file == "-" {
		return io.ReadAll(a.in)
	}
	return os.ReadFile(file)
}
