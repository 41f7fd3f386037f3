// Package helm downloads and renders charts with the helm program. The input is untrusted: helm gets only validated arguments, no
// plugins and no access to a cluster, and its time and output are limited.
package helm

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	defaultTimeout = time.Minute
	maxOutput      = 32 << 20
	maxErrorOutput = 1 << 20
	// kubeVersion replaces helm's default, which depends on how helm was built.
	kubeVersion = "1.36.0"
)

// ErrMissing is the error of all operations if there is no helm program.
var ErrMissing = errors.New("helm is not on the PATH, or is disabled with --helm none")

// Program runs helm. It is safe for concurrent use, and does each download and each rendering once.
type Program struct {
	// Path is the executable, or "" if there is none.
	Path string
	// Offline restricts Pull to the cache.
	Offline bool
	// CacheDir keeps downloaded charts between runs. "" disables that.
	CacheDir string
	// Timeout limits one run of helm. 0 selects a minute.
	Timeout time.Duration

	pulls, renderings, versions sync.Map
}

// Find returns the executable that the value of --helm selects, or "" if there is none.
func Find(flag string) (string, error) {
	if flag == "none" {
		return "", nil
	}
	path, err := exec.LookPath(cmp.Or(flag, "helm"))
	if err != nil && flag == "" {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// Release is the input of a rendering, except the chart.
type Release struct {
	Name, Namespace string
	Values          map[string]any
	// KubeVersion and APIVersions are the cluster's capabilities. KubeVersion is optional.
	KubeVersion string
	APIVersions []string
	// SkipCRDs leaves out the directory crds, which can have objects of any kind.
	SkipCRDs bool
}

// plainArgument matches names and versions that helm cannot mistake for an option, a list or a template.
var plainArgument = regexp.MustCompile(`^[A-Za-z0-9][\w./+-]*$`)

// Template returns the manifests of a release.
func (p *Program) Template(ctx context.Context, chart Chart, r Release) ([]byte, error) {
	r.KubeVersion = cmp.Or(r.KubeVersion, kubeVersion)
	for _, argument := range append([]string{r.Name, r.Namespace, r.KubeVersion}, r.APIVersions...) {
		if !plainArgument.MatchString(argument) {
			return nil, fmt.Errorf("%q is not a valid release name, namespace or version", argument)
		}
	}
	inputs, err := json.Marshal(r, json.Deterministic(true))
	if err != nil {
		return nil, err
	}
	key := fmt.Sprint(chart.Digest(), string(inputs), integerFlags("", r.Values))
	return once(&p.renderings, key, func() ([]byte, error) { return p.template(ctx, chart, r) })
}

func (p *Program) template(ctx context.Context, chart Chart, r Release) ([]byte, error) {
	dir, err := os.MkdirTemp("", "chancery-helm-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	values, _ := json.Marshal(r.Values, json.Deterministic(true)) // Template has encoded them
	values = EndLine(values)
	if err := errors.Join(chart.write(filepath.Join(dir, "chart")), os.WriteFile(filepath.Join(dir, "values.json"), values, 0o600)); err != nil {
		return nil, err
	}
	// A chart's schema can refer to URLs and local files, which helm would read.
	args := []string{"template", r.Name, "./chart", "--namespace=" + r.Namespace, "--values=values.json", "--skip-tests", "--skip-schema-validation",
		"--kube-version=" + r.KubeVersion, "--api-versions=" + strings.Join(r.APIVersions, ","), "--include-crds=" + strconv.FormatBool(!r.SkipCRDs)}
	return p.run(ctx, dir, append(args, integerFlags("", r.Values)...)...)
}

// ReadsAllDocuments reports whether helm merges the documents of a values file. Helm 3 reads only the first.
func (p *Program) ReadsAllDocuments(ctx context.Context) bool {
	version, _ := once(&p.versions, p.Path, func() ([]byte, error) { // Template reports a program that fails
		dir, err := os.MkdirTemp("", "chancery-helm-")
		if err != nil {
			return nil, err
		}
		defer func() { _ = os.RemoveAll(dir) }() // a leftover does not affect the result
		return p.run(ctx, dir, "version", "--short")
	})
	return !bytes.HasPrefix(version, []byte("v3."))
}

// once returns the result of the first call of do for a key.
func once[T any](results *sync.Map, key any, do func() (T, error)) (T, error) {
	result, _ := results.LoadOrStore(key, sync.OnceValues(do))
	return result.(func() (T, error))()
}

// run returns the output of helm. dir is a temporary directory.
func (p *Program) run(ctx context.Context, dir string, args ...string) ([]byte, error) {
	if p.Path == "" {
		return nil, ErrMissing
	}
	timeout := cmp.Or(p.Timeout, defaultTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("helm %s did not finish within %s", args[0], timeout))
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	out, errs := NewOutput("helm", maxOutput, stop), NewOutput("helm", maxErrorOutput, stop)
	cmd := exec.CommandContext(ctx, p.Path, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, environment(dir), out, errs
	cmd.WaitDelay = time.Second // the child of a wrapper script can keep the pipes open
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case err != nil:
		message := strings.ReplaceAll(errorMessage(errs.data.String()), dir, ".")
		return nil, fmt.Errorf("helm %s failed: %s", args[0], cmp.Or(message, err.Error()))
	}
	return out.data.Bytes(), nil
}

// environment returns the variables of helm. The user's proxy, CAs and registry logins stay, and clusters and plugins are hidden.
func environment(dir string) []string {
	kept := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		if strings.HasPrefix(variable, "HELM_REGISTRY_CONFIG=") || strings.HasPrefix(variable, "HELM_CONFIG_HOME=") {
			return false
		}
		return strings.HasPrefix(variable, "HELM_") || strings.HasPrefix(variable, "KUBE")
	})
	return append(kept, "KUBECONFIG="+os.DevNull, "HELM_NO_PLUGINS=1", "HELM_PLUGINS="+filepath.Join(dir, "plugins"),
		"HELM_CACHE_HOME="+filepath.Join(dir, "cache"), "HELM_REPOSITORY_CONFIG="+filepath.Join(dir, "repositories.yaml"))
}

// errorMessage returns helm's error on one line, without the warnings before it and the advice after it.
func errorMessage(output string) string {
	const maxWords = 100
	if _, message, found := strings.Cut(output, "Error: "); found {
		output = message
	}
	output, _, _ = strings.Cut(output, "Use --debug flag")
	words := strings.Fields(output)
	return strings.Join(words[:min(len(words), maxWords)], " ")
}

// Output stops a program when it has written too much.
type Output struct {
	program string
	data    bytes.Buffer
	limit   int
	stop    context.CancelCauseFunc
}

// NewOutput returns an Output with a limit in bytes.
func NewOutput(program string, limit int, stop context.CancelCauseFunc) *Output {
	return &Output{program: program, limit: limit, stop: stop}
}

// Bytes returns the output so far.
func (o *Output) Bytes() []byte { return o.data.Bytes() }

func (o *Output) Write(data []byte) (int, error) {
	if o.data.Len()+len(data) > o.limit {
		err := fmt.Errorf("the output of %s exceeds the limit of %d MiB", o.program, o.limit>>20)
		o.stop(err)
		return 0, err
	}
	return o.data.Write(data)
}
