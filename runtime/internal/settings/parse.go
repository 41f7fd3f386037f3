package settings

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

func text(name, def, usage string, at func(*Settings) *string, env ...string) *Definition {
	return &Definition{Name: name, Default: def, Usage: usage, Want: "a string", Environment: plain(env), read: func(s *Settings, v string) error {
		*at(s) = v
		return nil
	}}
}

func address(name, def, usage string, at func(*Settings) *string, env ...string) *Definition {
	return &Definition{Name: name, valueType: "ip", Default: def, Usage: usage, Want: "an IP address such as 0.0.0.0 or ::", Environment: plain(env), read: func(s *Settings, v string) error {
		if _, err := netip.ParseAddr(v); err != nil {
			return fmt.Errorf("is not a valid IP address")
		}
		*at(s) = v
		return nil
	}}
}

func prefix(name, usage string, at func(*Settings) *netip.Prefix, env ...string) *Definition {
	return &Definition{Name: name, valueType: "cidr", Usage: usage, Want: "a range of IP addresses such as 10.246.0.0/16", Environment: plain(env), read: func(s *Settings, v string) error {
		if v == "" {
			*at(s) = netip.Prefix{}
			return nil
		}
		p, err := netip.ParsePrefix(v)
		if err != nil {
			return fmt.Errorf("is not a valid CIDR range")
		}
		if p != p.Masked() {
			return fmt.Errorf("has host bits set; the range is %s", p.Masked())
		}
		*at(s) = p
		return nil
	}}
}

// host is an IP address or a name (RFC 1123, section 2.1).
func host(name, def, usage string, at func(*Settings) *string, env ...string) *Definition {
	want := "an IP address such as 10.0.0.7, or a host name such as statsd.monitoring, without scheme or port"
	return &Definition{Name: name, valueType: "host", Default: def, Usage: usage, Want: want, Environment: plain(env), read: func(s *Settings, v string) error {
		if a, err := netip.ParseAddr(v); err == nil {
			if a.Zone() != "" {
				return fmt.Errorf("has a zone")
			}
			*at(s) = v
			return nil
		}
		if len(v) > 253 || !hostName.MatchString(v) {
			return fmt.Errorf("is neither an IP address nor a host name")
		}
		*at(s) = v
		return nil
	}}
}

// hostName takes what DNS takes in practice, underscores included; the last label is no number, or it would be an address gone wrong.
var hostName = regexp.MustCompile(`^(?:[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?\.)*[A-Za-z_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?\.?$`)

func hostPort(name, def, usage string, at func(*Settings) *string) *Definition {
	return &Definition{Name: name, valueType: "ip:port", Default: def, Usage: usage, Want: "an IP address and port such as 127.0.0.1:8003", read: func(s *Settings, v string) error {
		if _, err := netip.ParseAddrPort(v); err != nil {
			return fmt.Errorf("is not a valid IP address and port")
		}
		*at(s) = v
		return nil
	}}
}

func loopback(name, def, usage string, at func(*Settings) *string) *Definition {
	d := hostPort(name, def, usage, at)
	read := d.read
	d.Want = "a loopback address and port such as 127.0.0.1:8003; use fleet-address for remote Envoy proxies"
	d.read = func(s *Settings, v string) error {
		if err := read(s, v); err != nil {
			return err
		}
		if !netip.MustParseAddrPort(v).Addr().Unmap().IsLoopback() {
			return fmt.Errorf("is not a loopback address, so it would expose private keys in clear text")
		}
		return nil
	}
	return d
}

func optionalHostPort(name, usage string, at func(*Settings) *string, env ...Variable) *Definition {
	d := hostPort(name, "", usage, at)
	d.Environment = env
	read := d.read
	d.read = func(s *Settings, v string) error {
		if v == "" {
			return nil
		}
		return read(s, v)
	}
	return d
}

// or sets the default.
func (d *Definition) or(text string) *Definition {
	d.Default = text
	return d
}

// path is a text with variables that say it in another way.
func path(name, def, usage string, at func(*Settings) *string, env ...Variable) *Definition {
	d := text(name, def, usage, at)
	d.Environment = env
	return d
}

func flag(name, usage string, at func(*Settings) *bool, env ...Variable) *Definition {
	return &Definition{Name: name, Default: "false", Usage: usage, Want: "true or false", Bool: true, Environment: env, read: func(s *Settings, v string) error {
		b, err := strconv.ParseBool(strings.ToLower(v))
		if err != nil {
			return fmt.Errorf("is not a boolean")
		}
		*at(s) = b
		return nil
	}}
}

func onByDefault(name, usage string, at func(*Settings) *bool, env ...Variable) *Definition {
	d := flag(name, usage, at, env...)
	d.Default = "true"
	return d
}

func number(name, def, usage string, low, high int, at func(*Settings) *int, env ...Variable) *Definition {
	want := fmt.Sprintf("an integer from %d to %d", low, high)
	return &Definition{Name: name, valueType: "int", Default: def, Usage: usage, Want: want, Environment: env, read: func(s *Settings, v string) error {
		n, err := strconv.Atoi(v)
		if err != nil {
			return fmt.Errorf("is not an integer")
		}
		if n < low || n > high {
			return fmt.Errorf("is out of range")
		}
		*at(s) = n
		return nil
	}}
}

func duration(name, def, usage string, low, high time.Duration, at func(*Settings) *time.Duration, env ...Variable) *Definition {
	want := fmt.Sprintf("a duration such as 500ms, 30s or 10m, from %s to %s", low, high)
	return &Definition{Name: name, valueType: "duration", Default: def, Usage: usage, Want: want, Environment: env, read: func(s *Settings, v string) error {
		d, err := time.ParseDuration(v)
		if err != nil {
			return fmt.Errorf("is not a valid duration (a unit is required)")
		}
		if d < low || d > high {
			return fmt.Errorf("is out of range")
		}
		*at(s) = d
		return nil
	}}
}

func choice(name, def, usage string, of []string, at func(*Settings) *string, env ...Variable) *Definition {
	want := "one of " + strings.Join(of, ", ")
	return &Definition{Name: name, valueType: "choice", Default: def, Usage: strings.TrimSuffix(usage, ".") + ". One of: " + strings.Join(of, ", ") + ".", Want: want, Environment: env, read: func(s *Settings, v string) error {
		for _, c := range of {
			if strings.EqualFold(c, v) {
				*at(s) = c
				return nil
			}
		}
		return fmt.Errorf("is not a valid choice")
	}}
}

func plain(names []string) []Variable {
	var vs []Variable
	for _, n := range names {
		vs = append(vs, Variable{Name: n})
	}
	return vs
}

// anyText: Emissary asks only whether the variable is set to something.
func anyText(string) (string, bool) { return "true", true }

// onlyTrue: Emissary asks for exactly this text.
func onlyTrue(v string) (string, bool) { return v, v == "true" }

// nowhere: whatever the text is, it switches off.
func nowhere(string) (string, bool) { return "", true }

// inBaseDir: Emissary's folder of manifests is in its base folder unless somebody says otherwise.
func inBaseDir(v string) (string, bool) { return filepath.Join(v, "ambassador-config"), true }

func lower(v string) (string, bool) { return strings.ToLower(v), true }

// seconds: a bare number counts seconds, as in Emissary.
func seconds(v string) (string, bool) {
	if _, err := strconv.ParseFloat(v, 64); err == nil {
		return v + "s", true
	}
	return v, true
}

// readyPort: Emissary falls back to its default for values outside 1 to 32766.
func readyPort(v string) (string, bool) {
	n, err := strconv.Atoi(v)
	return v, err == nil && n >= 1 && n <= 32766
}

// debugEnvoy: AMBASSADOR_DEBUG lists what is to be debugged; "envoy" among it raises Envoy's level to trace.
func debugEnvoy(v string) (string, bool) {
	return "trace", strings.Contains(strings.ToLower(v), "envoy")
}

func aesLevel(v string) (string, bool) {
	switch strings.ToLower(v) {
	case "trace":
		return "debug", true
	case "warning":
		return "warn", true
	case "fatal", "panic", "critical":
		return "error", true
	}
	return v, true
}

func jsonLogging(v string) (string, bool) { return "json", strings.EqualFold(v, "true") }

func defaultStateDir() string {
	if dir, err := os.UserCacheDir(); err == nil && filepath.IsAbs(dir) {
		return filepath.Join(dir, "chancery")
	}
	return filepath.Join(os.TempDir(), "chancery")
}
