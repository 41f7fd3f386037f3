package settings

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// useResolvConf replaces the machine's resolv.conf. With "", the file is missing.
func useResolvConf(t *testing.T, text string) {
	t.Helper()
	before := resolvConf
	t.Cleanup(func() { resolvConf = before })
	resolvConf = filepath.Join(t.TempDir(), "resolv.conf")
	if text == "" {
		return
	}
	if err := os.WriteFile(resolvConf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

const corpPod = "search edge.svc.corp.local svc.corp.local corp.local ec2.internal\nnameserver 10.96.0.10\noptions ndots:5\n"

func TestClusterDomainDefault(t *testing.T) {
	for _, c := range []struct{ name, resolvConf, want string }{
		{"pod", corpPod, "corp.local"},
		{"no file", "", "cluster.local"},
		{"no search list", "nameserver 10.96.0.10\n", "cluster.local"},
		{"host network", "search ec2.internal svcs.example.com a.b.svc.example.com\n", "cluster.local"},
		{"only the namespace's entry", "search edge.svc.k8s.example.com", "k8s.example.com"},
		{"only the entry for Services", "search example.com\tSVC.Corp.Local.\r\n", "corp.local"},
		{"namespace svc", "search svc.svc.corp.local svc.corp.local corp.local\n", "corp.local"},
		{"another cluster from dnsConfig", "search edge.svc.corp.local svc.corp.local svc.clusterset.local\n", "corp.local"},
		{"comment", "# search svc.old.local\n;search svc.old.local\n", "cluster.local"},
		{"last list", "search svc.old.local\n" + corpPod, "corp.local"},
		{"invalid entries", "search svc. svc..local svc.a/b\n", "cluster.local"},
	} {
		t.Run(c.name, func(t *testing.T) {
			useResolvConf(t, c.resolvConf)
			s, err := load(t, nil, nil, "")
			if err != nil {
				t.Fatal(err)
			}
			if o := origin(s, "cluster-domain"); s.ClusterDomain != c.want || o.Value != c.want || o.Source != "default" {
				t.Errorf("got %q and %+v, want the default %q", s.ClusterDomain, o, c.want)
			}
		})
	}
}

func TestClusterDomainSetting(t *testing.T) {
	useResolvConf(t, corpPod)
	for _, c := range []struct {
		args      []string
		env, file string
		want      string
	}{
		{args: []string{"--cluster-domain", "Flag.Test."}, want: "flag.test"},
		{env: "env.test", want: "env.test"},
		{file: "cluster-domain: file.test", want: "file.test"},
		{args: []string{"--cluster-domain="}, env: "env.test", want: "corp.local"},
	} {
		s, err := load(t, c.args, map[string]string{"CHANCERY_CLUSTER_DOMAIN": c.env}, c.file)
		if err != nil || s.ClusterDomain != c.want {
			t.Errorf("%+v: got %+v and %v", c, s, err)
		}
	}
	for _, invalid := range []string{".cluster.local", "*.local", "cluster.local:53", "10.0.0.1"} {
		_, err := load(t, []string{"--cluster-domain", invalid}, nil, "")
		if err == nil || !strings.Contains(err.Error(), `setting "cluster-domain": "`+invalid+`" is not a valid DNS name`) {
			t.Errorf("%s: got %v", invalid, err)
		}
	}
}

// A command with --cluster may run in a pod of another cluster.
func TestClusterDomainIsInherited(t *testing.T) {
	for _, c := range []struct{ replica, command, flag, want string }{
		{corpPod, "", "", "corp.local"},
		{"", corpPod, "", "cluster.local"},
		{corpPod, "", "flag.test", "flag.test"},
	} {
		useResolvConf(t, c.replica)
		replica, err := load(t, nil, nil, "")
		if err != nil {
			t.Fatal(err)
		}
		useResolvConf(t, c.command)
		s, err := load(t, nil, map[string]string{"CHANCERY_CLUSTER_DOMAIN": c.flag}, "")
		if err == nil {
			err = s.Inherit(replica.Published(), "replica")
		}
		if err != nil || s.ClusterDomain != c.want {
			t.Errorf("%+v: got %+v and %v", c, s, err)
		}
	}
}
