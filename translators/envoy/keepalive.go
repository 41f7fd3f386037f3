package envoy

import (
	"bytes"
	"slices"
	"sync"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"

	"github.com/chancery-gateway/chancery/translators/envoy/internal/checks"
	"github.com/chancery-gateway/chancery/translators/envoy/internal/wire"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// Linux's socket options. Envoy 1.36 lacks the portable field tcp_keepalive.
const (
	solSocket, soKeepalive               = 1, 9
	solTCP, tcpKeepIdle, tcpKeepInterval = 6, 4, 5
)

// keepaliveSeconds is below the idle timeout of common network load balancers.
const keepaliveSeconds = 60

// keepaliveName is the description of the options.
const keepaliveName = "chancery.keepalive"

// clientKeepalive returns the options of a listening socket, which its connections inherit.
func clientKeepalive() []*corev3.SocketOption {
	option := func(level, name, value int64) *corev3.SocketOption {
		return &corev3.SocketOption{Description: keepaliveName, Level: level, Name: name, Value: &corev3.SocketOption_IntValue{IntValue: value}}
	}
	return []*corev3.SocketOption{
		option(solSocket, soKeepalive, 1), option(solTCP, tcpKeepIdle, keepaliveSeconds), option(solTCP, tcpKeepInterval, keepaliveSeconds),
	}
}

var encodedKeepalive = sync.OnceValue(func() []byte {
	return new(checks.Errors).Marshal("", &listenerv3.Listener{SocketOptions: clientKeepalive()})
})

// FitSockets returns a listener for an Envoy with the given client features. Envoy replaces a socket whose options change, which
// resets the connections in its accept queue. An Envoy that version 0.3.0 started therefore never gets TCP keepalive, and a later one
// gets it even with the listeners that 0.3.0 stored.
func FitSockets(listener *ir.Resource, features []string) *ir.Resource {
	wanted := slices.Contains(features, CurrentFeature)
	if wanted == bytes.Contains(listener.Value, encodedKeepalive()) {
		return listener
	}
	var m listenerv3.Listener
	if proto.Unmarshal(listener.Value, &m) != nil || m.GetAddress().GetSocketAddress().GetProtocol() != corev3.SocketAddress_TCP {
		return listener
	}
	if !wanted {
		m.SocketOptions = slices.DeleteFunc(m.SocketOptions, func(o *corev3.SocketOption) bool { return o.Description == keepaliveName })
	} else if len(m.SocketOptions) == 0 && m.GetAddress().GetSocketAddress() != nil { // a Wasm module may have its own options, or a pipe
		m.SocketOptions = clientKeepalive()
	}
	return wire.WithMessage(listener, &m)
}
