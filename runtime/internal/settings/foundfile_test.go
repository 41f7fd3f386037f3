package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestFoundFileCannotActOnTheMachine(t *testing.T) {
	for line, isIgnored := range map[string]bool{
		"envoy: ./tool": true, "envoy: none": false, "helm: ./tool": true,
		"policy-token-file: token": true, "policy-pull-secret-file: secret.json": true,
		"state-dir: .state": false, "state-dir: $DIR/a/b": false, "state-dir: /var/lib/x": true, "state-dir: ../x": true,
		"state-dir: absent/../../x": true, "state-dir: link/x": true, "state-dir: dangling": true,
		"policy-log: log": false, "policy-log: /tmp/log": true, "source-ca: /etc/ca.pem": false,
	} {
		t.Run(line, func(t *testing.T) {
			if _, err := load(t, nil, nil, ""); err != nil {
				t.Fatal(err)
			}
			dir, _ := os.Getwd()
			for _, err := range []error{
				os.WriteFile(File, []byte(strings.ReplaceAll(line, "$DIR", dir)), 0o600),
				os.Symlink(t.TempDir(), "link"), os.Symlink(filepath.Join("..", "absent"), "dangling"),
			} {
				if err != nil {
					t.Fatal(err)
				}
			}
			key, _, _ := strings.Cut(line, ":")
			flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
			AddFlags(flags)
			s, err := Load(flags)
			if err != nil {
				t.Fatal(err)
			}
			isWarned := len(s.Warnings()) == 1 && s.Warnings()[0].Help == "pass the flag --"+key
			if s.IsSet(key) == isIgnored || isWarned != isIgnored {
				t.Errorf("the key is set: %t, with the warnings %v", s.IsSet(key), s.Warnings())
			}
			if key == "helm" {
				return
			}
			if s, err := LoadForGateway(flags); err != nil || !s.IsSet(key) {
				t.Errorf("a gateway lacks the key: %v", err)
			}
			t.Setenv("CHANCERY_CONFIG", File)
			if s, err := Load(flags); err != nil || !s.IsSet(key) {
				t.Errorf("a named file lacks the key: %v", err)
			}
		})
	}
}

func TestIgnoredKeyThatAFlagReplacesHasNoWarning(t *testing.T) {
	s, err := load(t, []string{"--envoy", "./own"}, nil, "envoy: ./tool\n")
	if err != nil || s.Envoy != "./own" || len(s.Warnings()) > 0 {
		t.Errorf("got %+v, %v", s, err)
	}
}
