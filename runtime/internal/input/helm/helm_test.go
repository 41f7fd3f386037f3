package helm

import (
	"encoding/json/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// script returns a Program that runs a shell script in place of helm.
func script(t *testing.T, text string) *Program {
	path := filepath.Join(t.TempDir(), "helm")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
		t.Fatal(err)
	}
	return &Program{Path: path}
}

var anyRelease = Release{Name: "web", Namespace: "shop"}

func TestHelmGetsNoClusterAndNoPlugins(t *testing.T) {
	for _, name := range []string{"KUBECONFIG", "HELM_KUBETOKEN", "HELM_KUBEAPISERVER", "KUBERNETES_SERVICE_HOST", "HELM_PLUGINS"} {
		t.Setenv(name, "of-the-user")
	}
	output, err := script(t, "env").Template(t.Context(), nil, anyRelease)
	if text := string(output); err != nil || strings.Contains(text, "of-the-user") || !strings.Contains(text, "KUBECONFIG="+os.DevNull) {
		t.Errorf("helm has the user's cluster or plugins (error: %v)", err)
	}
}

func TestTimeAndOutputAreLimited(t *testing.T) {
	slow := script(t, "exec sleep 600")
	slow.Timeout = 10 * time.Millisecond
	for want, p := range map[string]*Program{"did not finish within": slow, "exceeds the limit": script(t, "exec head -c 40000000 /dev/zero")} {
		if _, err := p.Template(t.Context(), nil, anyRelease); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
	}
}

func TestNoFieldOfASourceBecomesAnOption(t *testing.T) {
	t.Parallel()
	const repository = "https://127.0.0.1:1"
	for _, s := range []Source{
		{Repository: "--help", Name: "web"}, {Repository: "s3://bucket", Name: "web"}, {Repository: "file:///charts", Name: "web"},
		{Repository: repository, Name: "--help"}, {Repository: repository, Name: "https://127.0.0.1:2/web.tgz"}, {Repository: repository, Name: "web", Version: "--help"},
	} {
		if args, err := s.arguments(); err == nil {
			t.Errorf("%+v gives the arguments %q", s, args)
		}
	}
}

func TestSetFollowsHelm(t *testing.T) {
	t.Parallel()
	for assignment, want := range map[string]string{
		"a.c=true":   `{"a":{"b":1,"c":true}}`,
		"a.b=007":    `{"a":{"b":"007"}}`,
		"a=null":     `{"a":null}`,
		"a={x,2}":    `{"a":["x",2]}`,
		`a[1].x\.y=`: `{"a":[null,{"x.y":""}]}`,
		"a[99999]=1": `{}`,
	} {
		path, value, _ := strings.Cut(assignment, "=")
		values, _ := Set(map[string]any{"a": map[string]any{"b": 1}}, path, ParseValue(value, false))
		if got, _ := json.Marshal(values, json.Deterministic(true)); string(got) != want {
			t.Errorf("%s: got %s, want %s", assignment, got, want)
		}
	}
}
