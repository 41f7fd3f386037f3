package gitops

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
)

// maxExpanded limits each text that the template of an ApplicationSet produces.
const maxExpanded = 1 << 20

// application fills in a template and applies templatePatch.
func (spec applicationSetSpec) application(template, parameters map[string]any) (map[string]any, error) {
	expanded, err := spec.expand(template, parameters)
	if err != nil {
		return nil, err
	}
	text, err := spec.expandText(spec.TemplatePatch, parameters)
	if err != nil {
		return nil, err
	}
	patch, err := parseValues("templatePatch", []byte(text))
	application := helm.Merge(expanded.(map[string]any), patch)
	if len(parameters) > 0 { // Without parameters, Argo CD copies the template.
		dropNulls(application)
	}
	return application, err
}

// dropNulls removes the null fields, as Argo CD does when it fills in a template. A null in valuesObject thus keeps the chart's value.
func dropNulls(application map[string]any) {
	plain.Walk([]any{application}, "", func(_, _ string, value any) bool {
		fields, _ := value.(plain.Object)
		maps.DeleteFunc(fields, func(_ string, field any) bool { return field == nil })
		return true
	})
}

// expand fills in the strings and keys of a value.
func (spec applicationSetSpec) expand(value any, parameters map[string]any) (_ any, err error) {
	switch value := value.(type) {
	case string:
		return spec.expandText(value, parameters)
	case []any:
		items := make([]any, len(value))
		for i := 0; i < len(value) && err == nil; i++ {
			items[i], err = spec.expand(value[i], parameters)
		}
		return items, err
	case map[string]any:
		fields := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			name, err := spec.expandText(key, parameters)
			if err != nil {
				return nil, err
			}
			if fields[name], err = spec.expand(value[key], parameters); err != nil {
				return nil, err
			}
		}
		return fields, nil
	}
	return value, nil
}

var (
	parameterTag = regexp.MustCompile(`\{\{\s*(.*?)\s*\}\}`)
	// repetition matches the actions with which a template could run for ever.
	repetition = regexp.MustCompile(`\{\{-?\s*(range|define|block|template)\b`)
)

func (spec applicationSetSpec) expandText(text string, parameters map[string]any) (string, error) {
	if !strings.Contains(text, "{{") {
		return text, nil
	}
	var out limitedText
	if !spec.GoTemplate {
		flat, err := flattened(parameters, ""), error(nil)
		text = parameterTag.ReplaceAllStringFunc(text, func(tag string) string {
			value, found := flat[parameterTag.FindStringSubmatch(tag)[1]]
			if _, err = out.Write([]byte(value)); !found || err != nil {
				return tag
			}
			return value
		})
		return text, err
	}
	if action := repetition.FindStringSubmatch(text); action != nil {
		return "", fmt.Errorf("the action %q is not supported", action[1])
	}
	parsed, err := template.New("").Funcs(templateFunctions).Option(spec.GoTemplateOptions...).Parse(text)
	if err == nil {
		err = parsed.Execute(&out, parameters)
	}
	return out.text.String(), err
}

var errTooLong = fmt.Errorf("the result exceeds the limit of %d MiB", maxExpanded>>20)

type limitedText struct{ text strings.Builder }

func (l *limitedText) Write(data []byte) (int, error) {
	if l.text.Len()+len(data) > maxExpanded {
		return 0, errTooLong
	}
	return l.text.Write(data)
}

// limited keeps a chain of functions from growing a text without bound.
func limited(text string) (string, error) {
	const maxResult = 16 << 10
	if len(text) > maxResult {
		return "", errors.New("the result of a function is too long")
	}
	return text, nil
}

// templateFunctions are the functions of Argo CD and Sprig that commonly derive names from paths. The built-in functions that can
// grow a text are replaced.
var templateFunctions = template.FuncMap{
	"normalize": normalizeName, "lower": strings.ToLower, "upper": strings.ToUpper, "trim": strings.TrimSpace, "base": path.Base, "dir": path.Dir,
	"trimPrefix": func(prefix, text string) string { return strings.TrimPrefix(text, prefix) },
	"trimSuffix": func(suffix, text string) string { return strings.TrimSuffix(text, suffix) },
	"replace":    func(old, new, text string) (string, error) { return limited(strings.ReplaceAll(text, old, new)) },
	"quote":      func(value any) (string, error) { return limited(strconv.Quote(scalarText(value))) },
	"print":      func(values ...any) (string, error) { return limited(fmt.Sprint(values...)) },
	"printf":     func(format string, values ...any) (string, error) { return limited(fmt.Sprintf(format, values...)) },
	"println":    unsupportedFunction, "html": unsupportedFunction, "js": unsupportedFunction, "urlquery": unsupportedFunction,
	"regexReplaceAll": func(pattern, text, replacement string) (string, error) {
		expression, err := regexp.Compile(pattern)
		if err != nil {
			return "", err
		}
		return limited(expression.ReplaceAllString(text, replacement))
	},
	"default": func(fallback, value any) any {
		if isSet, _ := template.IsTrue(value); isSet {
			return value
		}
		return fallback
	},
}

func unsupportedFunction(...any) (string, error) {
	return "", errors.New("the function is not supported")
}
