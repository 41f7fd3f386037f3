package simulator

import "strings"

var decodeSeparators = strings.NewReplacer("%2f", "/", "%5c", "/")

// traversal returns the reason why the path traversal filter rejects the request, or "".
func traversal(x *normalizedRequest) string {
	switch {
	case hasHiddenDotSegment(x.path):
		return "the path hides a dot segment behind an escaped slash, an escaped backslash or a semicolon"
	case hasInvalidPort(x.authority):
		return "the port in the Host header is not a number"
	}
	return ""
}

// hasHiddenDotSegment reports whether a backend that decodes the normalized path would find a dot segment in it.
func hasHiddenDotSegment(path string) bool {
	for segment := range strings.SplitSeq(decodeSeparators.Replace(strings.ToLower(path)), "/") {
		if name, _, _ := strings.Cut(segment, ";"); name == "." || name == ".." {
			return true
		}
	}
	return false
}

// hasInvalidPort reports whether a host name is followed by a port that is empty or not a number.
func hasInvalidPort(authority string) bool {
	name, port, found := strings.Cut(authority, ":")
	return found && !strings.Contains(name, "[") && (port == "" || strings.Trim(port, "0123456789") != "")
}
