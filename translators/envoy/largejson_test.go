package envoy

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"testing"

	bootstrapv3 "github.com/envoyproxy/go-control-plane/envoy/config/bootstrap/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/encoding/protojson"
)

func TestLargeMessageIsIndentedLikeAWholeValue(t *testing.T) {
	t.Parallel()
	listener := &listenerv3.Listener{Name: "<\"é\">\n", FilterChains: []*listenerv3.FilterChain{{}}, DefaultFilterChain: &listenerv3.FilterChain{}}
	for i := range 2000 {
		match := &listenerv3.FilterChainMatch{ServerNames: []string{fmt.Sprintf("h%d.example.com", i)}}
		listener.FilterChains = append(listener.FilterChains, &listenerv3.FilterChain{FilterChainMatch: match})
	}
	bootstrap := &bootstrapv3.Bootstrap{StaticResources: &bootstrapv3.Bootstrap_StaticResources{Listeners: []*listenerv3.Listener{listener}}}
	text, err := protojson.Marshal(bootstrap)
	if err != nil || len(text) <= maxWholeJSON {
		t.Fatalf("the message has %d bytes: %v", len(text), err)
	}
	var got, want bytes.Buffer
	if err := writeJSON(&want, jsontext.Value(text)); err != nil {
		t.Fatal(err)
	}
	if err := WriteBootstrap(&got, bootstrap); err != nil || got.String() != want.String() {
		t.Errorf("got %.300s, %v\nwant %.300s", &got, err, &want)
	}
}
