package guards

import (
	"reflect"
	"testing"

	"github.com/chancery-gateway/chancery/translators/ir"
)

func TestEveryFeatureHasATranslator(t *testing.T) {
	for field := range reflect.TypeFor[ir.Feature]().Fields() {
		if field.Type.Kind() == reflect.Pointer && featureTranslators[field.Type] == nil {
			t.Errorf("%s has no translator", field.Name)
		}
	}
}
