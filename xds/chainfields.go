package xds

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/chancery-gateway/chancery/translators/ir/protofield"
)

// This file reads and edits encoded filter chains. Decoding a listener with thousands of certificates would delay each of its edits.

// Field numbers (Envoy docs: config.listener.v3.Listener, FilterChain and Filter, config.core.v3.TransportSocket,
// DownstreamTlsContext, CommonTlsContext, CertificateValidationContext, HttpConnectionManager, Rds and HttpFilter).
const (
	fieldChains            protowire.Number = 3
	fieldDefaultChain      protowire.Number = 25
	fieldNetworkFilters    protowire.Number = 3
	fieldFilterConfig      protowire.Number = 4
	fieldTransportSocket   protowire.Number = 6
	fieldSocketConfig      protowire.Number = 3
	fieldRequireClientCert protowire.Number = 2
	fieldCommonTLS         protowire.Number = 1
	fieldCombinedRules     protowire.Number = 8
	fieldDefaultRules      protowire.Number = 1
	fieldCertificateNames  protowire.Number = 15
	fieldRDS               protowire.Number = 3
	fieldRouteConfigName   protowire.Number = 2
	fieldHTTPFilters       protowire.Number = 5
	fieldFilterDisabled    protowire.Number = 7
	fieldAnyType           protowire.Number = 1
	fieldAnyValue          protowire.Number = 2
)

// unpack returns the message in an encoded Any, or nil if it has another type.
func unpack(packed []byte, typeName string) []byte {
	if !bytes.HasSuffix(protofield.First(packed, fieldAnyType), []byte(typeName)) {
		return nil
	}
	return protofield.First(packed, fieldAnyValue)
}

const httpManagerType = ".HttpConnectionManager"

// httpFiltersOf returns the HTTP filters of a filter chain.
func httpFiltersOf(chain []byte) (filters [][]byte) {
	for _, filter := range protofield.Values(chain, fieldNetworkFilters) {
		manager := unpack(protofield.First(filter, fieldFilterConfig), httpManagerType)
		filters = append(filters, protofield.Values(manager, fieldHTTPFilters)...)
	}
	return filters
}

// isDisabled reports whether an HTTP filter runs only for the routes that enable it.
func isDisabled(filter []byte) bool {
	for f := range protofield.All(filter) {
		if f.Number == fieldFilterDisabled { // False is not encoded.
			return true
		}
	}
	return false
}

func tlsContextOf(chain []byte) []byte {
	socket := protofield.First(chain, fieldTransportSocket)
	return unpack(protofield.First(socket, fieldSocketConfig), ".DownstreamTlsContext")
}

func requiresClientCertificate(chain []byte) bool {
	return len(protofield.First(tlsContextOf(chain), fieldRequireClientCert)) > 0 // A BoolValue with false is empty.
}

// certificateNames returns the matchers for the subject alternative names of which a client's certificate must have one.
func certificateNames(chain []byte) [][]byte {
	combined := protofield.First(protofield.First(tlsContextOf(chain), fieldCommonTLS), fieldCombinedRules)
	return protofield.Values(protofield.First(combined, fieldDefaultRules), fieldCertificateNames)
}

// editRouteConfigName replaces the name under which a filter chain subscribes to its routes.
func editRouteConfigName(chain []byte, rename func(string) string) []byte {
	editName := func(name []byte) []byte { return []byte(rename(string(name))) }
	return editAt(chain, []protowire.Number{fieldNetworkFilters, fieldFilterConfig}, func(config []byte) []byte {
		if unpack(config, httpManagerType) == nil {
			return config
		}
		return editAt(config, []protowire.Number{fieldAnyValue, fieldRDS, fieldRouteConfigName}, editName)
	})
}

// editAt replaces each value at a path of nested length-delimited fields. It copies the message only if a value changes.
func editAt(message []byte, path []protowire.Number, edit func([]byte) []byte) []byte {
	if len(path) == 0 {
		return edit(message)
	}
	var out []byte
	// copied is the length of the start of message that out replaces, and end the position after the current field.
	copied, end := 0, 0
	for f := range protofield.All(message) {
		start := end
		end += len(f.Raw)
		if f.Number != path[0] || f.Value == nil {
			continue
		}
		value := editAt(f.Value, path[1:], edit)
		if bytes.Equal(value, f.Value) {
			continue
		}
		out = append(out, message[copied:start]...)
		out = protowire.AppendTag(out, f.Number, protowire.BytesType)
		out = protowire.AppendBytes(out, value)
		copied = end
	}
	if out == nil {
		return message
	}
	return append(out, message[copied:]...)
}
