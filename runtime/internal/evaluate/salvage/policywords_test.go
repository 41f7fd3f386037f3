package salvage

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/routepolicy"
)

// A broken setting that is mistaken for a guard closes routes, and a broken guard that is mistaken for a setting opens them.
func TestEveryRoutePolicyFieldIsClassified(t *testing.T) {
	for f := range reflect.TypeFor[v1alpha1.RoutePolicySpec]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		isGuard := slices.Contains(routepolicy.GuardNames(), name)
		isSetting := !isGuard && !isTargetField(name) && !isExemption(name)
		text := name + ":"
		if f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct {
			for inner := range f.Type.Elem().Fields() {
				text += "\n  " + strings.Split(inner.Tag.Get("json"), ",")[0] + ": x"
			}
		}
		if got := isTrafficSetting(text); got != (isSetting && !slices.Contains(strictSettings, name)) {
			t.Errorf("isTrafficSetting(%q) = %t", text, got)
		}
		if typo := name[:1] + name; isGuard && (!mayBeGuard(typo) || isTrafficSetting(typo+": x")) {
			t.Errorf("%s is not recognized as a misspelled guard", typo)
		}
	}
}
