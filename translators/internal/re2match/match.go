// Package re2match evaluates a regular expression as Envoy's matchers do.
package re2match

import (
	"regexp"
	"sync"
)

// compiled holds caches for Full. The garbage collector drops a cache that is no longer in use.
var compiled = sync.Pool{New: func() any { return map[string]*regexp.Regexp{} }}

// Full reports whether the pattern matches all of the text. An invalid pattern matches nothing.
func Full(pattern, text string) bool {
	cache := compiled.Get().(map[string]*regexp.Regexp)
	defer compiled.Put(cache)
	re, known := cache[pattern]
	if !known {
		re, _ = regexp.Compile(`\A(?:` + pattern + `)\z`) // The back end reports an invalid pattern.
		cache[pattern] = re
	}
	return re != nil && re.MatchString(text)
}
