package sdk_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"testing"

	"github.com/chancery-gateway/chancery/wasm/abi"
	"github.com/chancery-gateway/chancery/wasm/sdk"
)

const (
	routeA = `{"name":"a\"]","match":{"path":"/","future":[1,{"x":"}"}]},"responseHeaders":{"remove":["server"]},"origins":[{"name":"a"}],"later":true}`
	routeB = `{"name":"b","forward":{"prefixRewrite":"","timeoutMillis":3000},"origins":[{"name":"b"}]}`
)

func edit(t *testing.T, change func(*sdk.VirtualHost)) (r abi.Response) {
	t.Helper()
	sdk.Register(sdk.Translator{Translate: func(in *sdk.Input, out *sdk.Output) error {
		return sdk.Edit(out, in.Items[0], "test", func(v *sdk.VirtualHost) error { change(v); return nil })
	}})
	text := sdk.Run([]byte(`{"items": [{"kind": "ir/VirtualHost", "name": "v", "value": {"routes": [` + routeA + ", " + routeB + `]}}]}`))
	if err := json.Unmarshal(text, &r); text != nil && err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return r
}

func TestEditPatchesOnlyChanges(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*sdk.VirtualHost)
		want   []string
	}{
		"nothing": {func(*sdk.VirtualHost) {}, nil},
		"set":     {func(v *sdk.VirtualHost) { v.Routes[0].ResponseHeaders.Set("x", "5%") }, []string{`add /routes/0/responseHeaders/add [{"name":"x","value":"5%%"}]`}},
		"delete":  {func(v *sdk.VirtualHost) { v.Routes[0].ResponseHeaders.Delete("via") }, []string{`add /routes/0/responseHeaders/remove/- "via"`}},
		"zero":    {func(v *sdk.VirtualHost) { v.Routes[1].Forward.TimeoutMillis = 0 }, []string{`remove /routes/1/forward/timeoutMillis `}},
		"respond": {func(v *sdk.VirtualHost) { v.Routes[1].Respond(403, "") }, []string{`remove /routes/1/forward `, `add /routes/1/direct {"status":403}`}},
		"swap":    {func(v *sdk.VirtualHost) { v.Routes[0], v.Routes[1] = v.Routes[1], v.Routes[0] }, []string{"replace /routes/0 " + routeB, "replace /routes/1 " + routeA}},
		"insert":  {func(v *sdk.VirtualHost) { v.Routes = append([]*sdk.Route{{Name: "c"}}, v.Routes...) }, []string{`replace /routes [{"name":"c"},` + routeA + "," + routeB + "]"}},
	} {
		var got []string
		r := edit(t, c.change)
		for _, o := range r.Operations {
			for _, s := range o.Patch {
				got = append(got, string(s.Op)+" "+s.Path+" "+string(s.Value))
			}
		}
		if r.Error != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %q and error %v, want %q", name, got, r.Error, c.want)
		}
	}
}

func TestPanicShowsMessageAndLocation(t *testing.T) {
	r := edit(t, func(v *sdk.VirtualHost) { v.Routes[7].Name = "" })
	if want := regexp.MustCompile(`^panic: .*index out of range \[7\].*, at edit_test.go:\d+ \(sdk_test.TestPanic`); r.Error == nil || !want.MatchString(r.Error.Message) {
		t.Errorf("got %+v, want %s", r.Error, want)
	}
}

func TestDecodeErrorOmitsGoTypes(t *testing.T) {
	var item sdk.Item
	item.Kind, item.Name, item.Value = "Page", "p", []byte(`{"path": 3}`)
	var page struct {
		Path string `json:"path"`
	}
	if err, want := item.Decode(&page), "Page p: path has the wrong type: found number"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestScanAgreesWithDecode(t *testing.T) {
	type node struct {
		Name   string            `json:"name"`
		Port   uint32            `json:"port,omitempty"`
		Offset int64             `json:"offset"`
		Share  float64           `json:"share"`
		Labels map[string]string `json:"labels"`
		Data   []byte            `json:"data"`
		On     *bool             `json:"on"`
		Next   []*node           `json:"next"`
	}
	for _, text := range []string{
		`{"name":"a\n\u00e9","port":4294967295,"offset":-9000000000,"share":0.5,"labels":{"a":"b\""},"data":"AQI=","on":false,"other":[{"name":1}]}`,
		`{"next":[{"port":1},null,{"next":[{"name":"deep"}]},{},{},{"port":6}],"labels":null,"name":null}`,
		`{"port":-1,"name":"after an error"}`, `{"port":4294967296}`, `{"labels":{"a":1,"b":"c"}}`, `{"next":{}}`, `[]`,
	} {
		var item sdk.Item
		item.Value = []byte(text)
		var got, want node
		gotErr, wantErr := sdk.Scan(item, &got), item.Decode(&want)
		if !reflect.DeepEqual(got, want) || fmt.Sprint(gotErr) != fmt.Sprint(wantErr) {
			t.Errorf("%s: got %+v and %v, want %+v and %v", text, got, gotErr, want, wantErr)
		}
	}
}
