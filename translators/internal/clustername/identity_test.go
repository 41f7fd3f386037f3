package clustername

import (
	"reflect"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

// Every field of a cluster but Name and Origins changes its name.
func TestClusterIdentityIsComplete(t *testing.T) {
	number, small := int64(1), uint32(1)
	full := func() *ir.Cluster {
		n, m, s := number, number, small
		return &ir.Cluster{
			IdleTimeoutMillis: &n, MaxConnectionMillis: &m,
			CircuitBreakers: []ir.CircuitBreaker{{MaxConnections: &s, MaxPendingRequests: &s, MaxRequests: &s, MaxRetries: &s}},
			Keepalive:       &ir.Keepalive{Probes: &s, Time: &s, Interval: &s}, More: []ir.Target{{}},
			HealthChecks: []ir.HealthCheck{{
				HTTP: &ir.HTTPHealthCheck{RequestHeaders: ir.HeaderChanges{Add: []ir.HeaderValue{{}}, Remove: []string{"a"}}, ExpectedStatuses: []ir.StatusRange{{}}},
				GRPC: &ir.GRPCHealthCheck{}, PanicThreshold: new(uint32(1)),
			}},
			TLS:        &ir.UpstreamTLS{VerifySAN: []string{"a"}, Params: ir.TLSParams{CipherSuites: []string{"a"}, Curves: []string{"a"}, ALPN: []string{"a"}}},
			HeaderCase: []string{"a"}, OutlierDetection: &ir.OutlierDetection{}, SecretHeaders: []ir.HeaderValue{{}},
		}
	}
	base := identity(full(), "", nil)
	changed := 0
	var walk func(v reflect.Value, path string, root *ir.Cluster)
	walk = func(v reflect.Value, path string, root *ir.Cluster) {
		check := func() {
			changed++
			if identity(root, "", nil) == base {
				t.Errorf("%s is not part of the identity", path)
			}
		}
		switch v.Kind() {
		case reflect.Struct:
			for i := range v.NumField() {
				name := v.Type().Field(i).Name
				isOutside := name == "Name" || name == "Origins" || name == "Sources" || name == "TrafficDefaults"
				if path == "" && isOutside {
					continue
				}
				walk(v.Field(i), path+"."+name, root)
			}
		case reflect.Pointer:
			if v.IsNil() {
				t.Fatalf("%s is not filled in by the test", path)
			}
			// Copy the value, because several pointers in the fixture share it.
			old := v.Elem().Interface()
			fresh := reflect.New(v.Type().Elem())
			fresh.Elem().Set(reflect.ValueOf(old))
			v.Set(fresh)
			walk(v.Elem(), path, root)
			v.Set(reflect.Zero(v.Type()))
			check()
			v.Set(fresh)
		case reflect.Slice:
			if v.Len() == 0 {
				t.Fatalf("%s is not filled in by the test", path)
			}
			walk(v.Index(0), path+"[0]", root)
		case reflect.String:
			old := v.String()
			v.SetString("changed")
			check()
			v.SetString(old)
		case reflect.Bool:
			v.SetBool(!v.Bool())
			check()
			v.SetBool(!v.Bool())
		case reflect.Int64:
			v.SetInt(v.Int() + 1)
			check()
			v.SetInt(v.Int() - 1)
		case reflect.Uint32:
			v.SetUint(v.Uint() + 1)
			check()
			v.SetUint(v.Uint() - 1)
		default:
			t.Fatalf("%s has a kind that the test does not know: %s", path, v.Kind())
		}
	}
	root := full()
	walk(reflect.ValueOf(root).Elem(), "", root)
	if changed < 40 {
		t.Errorf("only %d fields were checked", changed)
	}
	if identity(full(), "tag", nil) == base {
		t.Error("the tag is not part of the identity")
	}
}

func TestMangledNamesKeepOnlyLettersAndDigits(t *testing.T) {
	t.Parallel()
	if got, want := string(AppendMangled(nil, "az.AZ-09[~]é")), "az_AZ_09_____"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
