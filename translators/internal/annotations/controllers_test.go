package annotations

import (
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/translators/products"
)

func TestReviewReportsEveryAnnotationThatCloses(t *testing.T) {
	for _, c := range controllers {
		for _, prefix := range c.prefixes {
			for _, g := range c.guards {
				for name := range strings.FieldsSeq(g.names) {
					if !products.Has(prefix, name) || products.Harmless.HasAnnotation(prefix, name) {
						t.Errorf("%s/%s closes routes, but its removal would pass a review", prefix, name)
					}
				}
			}
		}
	}
}
