package settings

import (
	"testing"

	"github.com/spf13/pflag"
)

func TestOnlyAPodWithoutIPv4GetsOtherDefaults(t *testing.T) {
	for _, c := range []struct {
		name, addresses, written, want string
		ipv6Only                       bool
	}{
		{"no pod", "", "", "0.0.0.0", false},
		{"IPv4", "10.0.0.1", "", "0.0.0.0", false},
		{"dual-stack", "fd00::1,10.0.0.1", "", "0.0.0.0", false},
		{"not an address", "a:b", "", "0.0.0.0", false},
		{"IPv6", "fd00::1", "", "::", true},
		{"written address", "fd00::1", "0.0.0.0", "0.0.0.0", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("POD_IPS", c.addresses)
			t.Setenv("AMBASSADOR_ENVOY_BIND_ADDRESS", c.written)
			pod, err := Load(pflag.NewFlagSet("", pflag.ContinueOnError))
			if err != nil {
				t.Fatal(err)
			}
			if pod.BindAddress != c.want || pod.IPv6Only != c.ipv6Only {
				t.Errorf("got %s and %v, want %s and %v", pod.BindAddress, pod.IPv6Only, c.want, c.ipv6Only)
			}
			command, err := FromValues(nil, "test")
			if err != nil {
				t.Fatal(err)
			}
			if err := command.Inherit(pod.Published(), "replica"); err != nil || command.IPv6Only != c.ipv6Only {
				t.Errorf("a command inherits %v, with the error %v", command.IPv6Only, err)
			}
		})
	}
}
