package jwks

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/chancery-gateway/chancery/translators/feature"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// A discovery document is fetched, kept and shared like a key set, and takes the place of the keys in keySet.
// A missing document never delays readiness, because the issuer can be behind this gateway.

const (
	// documentPrefix starts the setID of a discovery document.
	documentPrefix = "discovery-"
	maxURL         = 2048
)

func isDocument(id string) bool { return strings.HasPrefix(id, documentPrefix) }

// usableStored checks the stored keys or document with a setID.
func usableStored(id string, data []byte) ([]byte, error) {
	if !isDocument(id) {
		return usableKeys(data)
	}
	document, err := readDocument(data)
	if err != nil {
		return nil, err
	}
	return json.Marshal(document)
}

// readDocument returns the members that Chancery reads. A value that cannot be a URL counts as missing.
func readDocument(data []byte) (map[string]string, error) {
	var members map[string]any
	if json.Unmarshal(data, &members) != nil {
		return nil, errors.New("the response is not a JSON object")
	}
	document := map[string]string{}
	for _, name := range []string{"issuer", ir.DiscoveredAuthorization, ir.DiscoveredToken, ir.DiscoveredEndSession, ir.DiscoveredJWKS} {
		if value, ok := members[name].(string); ok && len(value) <= maxURL {
			document[name] = value
		}
	}
	return document, nil
}

// usableDocument returns the members that Chancery reads, if the response is the document of the issuer.
func usableDocument(response []byte, issuer string) ([]byte, error) {
	document, err := readDocument(response)
	switch {
	case err != nil:
		return nil, err
	case document["issuer"] == issuer:
		return json.Marshal(document)
	case strings.TrimSuffix(document["issuer"], "/") == strings.TrimSuffix(issuer, "/"):
		return nil, fmt.Errorf("the issuer in the document differs in its final slash, so write %q", document["issuer"])
	}
	return nil, fmt.Errorf("the issuer in the document does not equal %q", issuer)
}

// checkSuccessor rejects a document that would break a guard that works with the previous document. The compiler reports any
// other unusable URL, and only for the guards that need it.
func (r *request) checkSuccessor(previous, next []byte) error {
	if previous == nil {
		return nil
	}
	// Both have passed readDocument before.
	was, _ := readDocument(previous)
	now, _ := readDocument(next)
	for _, member := range r.members {
		wasUsable := feature.CheckDiscoveredURL(r.issuer, member, was[member]) == nil
		if err := feature.CheckDiscoveredURL(r.issuer, member, now[member]); err != nil && wasUsable {
			return err
		}
	}
	return nil
}
