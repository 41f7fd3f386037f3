package session

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/loops"
	"github.com/chancery-gateway/chancery/runtime/internal/evaluate"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/clusterpolicy"
	"github.com/chancery-gateway/chancery/runtime/internal/input/gatewayschema"
	"github.com/chancery-gateway/chancery/runtime/internal/load"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/envoyversion"
	"github.com/chancery-gateway/chancery/runtime/internal/proxy/supervisor"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/translators"
	"github.com/chancery-gateway/chancery/translators/frontend/routepolicy"
)

// Config returns the evaluator's configuration from the settings and the loaded policies and Wasm modules.
func (sess *Session) Config() evaluate.Config {
	c := evaluate.Config{Settings: sess.Settings, Policies: sess.activePolicies, Point: sess.Point, Admitting: sess.admitter.Store, Shared: sess.Fallbacks}
	c.Stored = gatewayschema.WithDefaults
	c.EnvoyVersion = sess.envoyVersion
	c.SeparateAdopted = sess.Input.SeparateAdopted
	c.AssumesCluster = sess.Input.Assume
	if sess.modules != nil {
		c.Extender = sess.modules
	}
	return c
}

// TargetEnvoy makes all further evaluations compile for another machine's Envoy. It does nothing for the version "".
func (sess *Session) TargetEnvoy(ctx context.Context, version string) {
	path, err := supervisor.Find(sess.Settings.Envoy)
	sess.envoyVersion = version
	if version == "" || path == "" || err != nil { // Evaluate reports the error.
		return
	}
	local, err := envoyversion.Of(ctx, path, sess.Settings.StateDir)
	series := version[:strings.LastIndexByte(version, '.')+1] // such as "1.36."
	if err == nil && !strings.HasPrefix(local, series) {
		fmt.Fprintf(sess.Err, "note: compiling for Envoy %s without validation, because this machine has Envoy %s\n", version, local)
		sess.Settings.Envoy = "none"
	}
}

// Evaluate evaluates a snapshot once, with the Wasm modules that it and the settings configure unless c has its own.
// For static, see evaluate.Offline.
func (sess *Session) Evaluate(ctx context.Context, c evaluate.Config, s *snapshot.Snapshot, static bool) (r *translators.Result, validating time.Duration, err error) {
	if c.Extender == nil {
		end, err := sess.LoadModules(ctx, s)
		if err != nil {
			return nil, 0, err
		}
		defer end()
		c.Extender = sess.Config().Extender
	}
	e, err := load.Evaluator(ctx, c)
	if err != nil {
		return nil, 0, err
	}
	defer sess.Progress.Begin("compiling")()
	if r, err = e.Evaluate(ctx, s, static); err != nil {
		return nil, 0, cli.Failure("%w", err)
	}
	sess.Static = e.Static
	if sess.Input.Preview {
		r.Diagnostics = sess.previewDiagnostics(c, s, r)
	} else {
		r.Diagnostics = load.Diagnostics(s, r, static)
	}
	return r, e.Validating, nil
}

// previewDiagnostics first adds the diagnostics that only commands report, then lowers those that a partial input can cause, and then
// summarizes them.
func (sess *Session) previewDiagnostics(c evaluate.Config, s *snapshot.Snapshot, r *translators.Result) []snapshot.Diagnostic {
	var moduleKinds []snapshot.GroupKind
	if sess.modules != nil {
		moduleKinds = sess.modules.Kinds()
	}
	front := routepolicy.New(c.FrontEnd())
	all := slices.Concat(r.Diagnostics, loops.Find(r.Admitted, r.Program))
	all = front.WithOpenRoutes(all, s, r.Program, moduleKinds)
	if !slices.Contains(moduleKinds, api.KindClientTrafficPolicy) {
		all = append(all, front.LostClientValidation(s)...)
	}
	sess.downgradeUnseenModuleErrors(all)
	if !sess.Input.follow.enabled { // with --follow, every file is deployed, and a release's file stands for its chart's objects
		all = files.DemoteUnread(s, all, sess.Input.paths, moduleKinds)
	}
	all = slices.DeleteFunc(all, func(d snapshot.Diagnostic) bool {
		return problem.IsSkippedKind(d.Code) && clusterpolicy.Reads(d.Object.GroupKind())
	})
	return files.Summarize(input.Review(s, all))
}

// Timings is the output of --timings: one line of JSON, with times in nanoseconds.
type Timings struct {
	Load      time.Duration `json:"loadNanos"`
	Admit     time.Duration `json:"admitNanos"`
	Lower     time.Duration `json:"lowerNanos"`
	Link      time.Duration `json:"linkNanos"`
	Endpoints time.Duration `json:"endpointsNanos"`
	Emit      time.Duration `json:"emitNanos"`
	Compile   time.Duration `json:"compileNanos"`
	Validate  time.Duration `json:"validateNanos"`
	Write     time.Duration `json:"writeNanos"`
	Total     time.Duration `json:"totalNanos"`

	Objects     int `json:"objects"`
	Lowered     int `json:"lowered"`
	Linked      int `json:"linked"`
	Emitted     int `json:"emitted"`
	Resources   int `json:"resources"`
	Bytes       int `json:"resourceBytes"`
	Diagnostics int `json:"diagnostics"`

	Begun time.Time `json:"-"`
}

// Finish prints the timings if wanted is set.
func (t *Timings) Finish(w io.Writer, wanted bool) error {
	if !wanted {
		return nil
	}
	t.Total = time.Since(t.Begun)
	line, err := json.Marshal(t)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s\n", line)
	return err
}

// CompilePaths loads the paths and compiles them from scratch.
func (sess *Session) CompilePaths(ctx context.Context, paths []string) (*translators.Result, *Timings, error) {
	return sess.EvaluatePaths(ctx, paths, false)
}

// LoadPaths reads the policies and the paths, and starts the timings.
func (sess *Session) LoadPaths(ctx context.Context, paths []string) (*input.Revision, *Timings, error) {
	t := &Timings{Begun: time.Now()}
	if err := sess.LoadPolicies(ctx); err != nil {
		return nil, nil, err
	}
	in, err := sess.Read(ctx, paths)
	if err != nil {
		return nil, nil, err
	}
	t.Load = time.Since(t.Begun)
	return in, t, nil
}

// EvaluatePaths loads the paths and compiles them. For static, see evaluate.Offline.
func (sess *Session) EvaluatePaths(ctx context.Context, paths []string, static bool) (*translators.Result, *Timings, error) {
	in, t, err := sess.LoadPaths(ctx, paths)
	if err != nil {
		return nil, nil, err
	}
	r, validating, err := sess.Evaluate(ctx, sess.Config(), in.Snapshot, static)
	if err != nil {
		return nil, nil, err
	}
	t.record(r, validating)
	return r, t, nil
}

// record copies the durations and counts of a compile.
func (t *Timings) record(r *translators.Result, validating time.Duration) {
	t.Validate = validating
	t.Admit, t.Lower, t.Link, t.Endpoints, t.Emit, t.Compile = r.Timings.Admit, r.Timings.Lower, r.Timings.Link, r.Timings.Endpoints, r.Timings.Emit, r.Timings.Total
	t.Objects, t.Lowered, t.Linked, t.Emitted = r.Counts.Objects, r.Counts.Lowered, r.Counts.Linked, r.Counts.Emitted
	t.Diagnostics = len(r.Diagnostics)
	for _, rs := range r.Resources {
		t.Resources += len(rs)
		for _, x := range rs {
			t.Bytes += len(x.Value)
		}
	}
}

func describe(paths []string) string {
	if len(paths) == 1 {
		if paths[0] == "-" {
			return "standard input"
		}
		return filepath.Clean(paths[0])
	}
	return fmt.Sprintf("%d paths", len(paths))
}
