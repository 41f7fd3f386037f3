package preview

import (
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/access"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/matchtext"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file keeps tokens out of the reports of review and diff. A URL's query can have one, and so can any header that a route tests.

// HideTokens removes queries and header values from the changes.
func HideTokens(changes []access.Change) {
	for i := range changes {
		change := &changes[i]
		change.Message = snapshot.RedactURLs(change.Message)
		change.CountsBecause = snapshot.RedactURLs(change.CountsBecause)
		for j, guard := range change.Guards {
			change.Guards[j].Detail = snapshot.RedactURLs(guard.Detail)
		}
		for j, guard := range change.RemainingGuards {
			change.RemainingGuards[j] = snapshot.RedactURLs(guard)
		}
		if change.Request == nil {
			continue
		}
		if path, _, hasQuery := strings.Cut(change.Request.Path, "?"); hasQuery {
			change.Request.Path = path + "?" + matchtext.Mask
		}
		for j, h := range change.Request.Headers {
			if !matchtext.IsPublicHeader(h.Name) {
				change.Request.Headers[j].Value = matchtext.Mask
			}
		}
	}
}

// HideURLCredentials removes the users and queries of URLs from diagnostics, including those of policies.
func HideURLCredentials(lists ...[]snapshot.Diagnostic) {
	for _, list := range lists {
		for i, d := range list {
			list[i].Message = snapshot.RedactURLs(d.Message)
		}
	}
}
