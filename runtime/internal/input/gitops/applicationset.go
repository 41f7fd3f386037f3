package gitops

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/find"
	"github.com/chancery-gateway/chancery/runtime/internal/input/helm"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

type applicationSetSpec struct {
	GoTemplate        bool           `json:"goTemplate"`
	GoTemplateOptions []string       `json:"goTemplateOptions"`
	Template          map[string]any `json:"template"`
	TemplatePatch     string         `json:"templatePatch"`
	// Generators are decoded one by one, so that one does not affect the others.
	Generators []map[string]any `json:"generators"`
}

type generator struct {
	Git    *gitGenerator `json:"git"`
	Matrix *struct {
		Generators []map[string]any `json:"generators"`
		Template   map[string]any   `json:"template"`
	} `json:"matrix"`
	List *struct {
		Elements     []map[string]any `json:"elements"`
		ElementsYAML string           `json:"elementsYaml"`
		Template     map[string]any   `json:"template"`
	} `json:"list"`
	Selector *metav1.LabelSelector `json:"selector"`
}

func (s *step) applicationSet() error {
	spec, err := specOf[applicationSetSpec](s.owner)
	if err != nil {
		return err
	}
	for i, fields := range spec.Generators {
		err := s.generate(spec, fields)
		if gap, isGap := errors.AsType[*gapError](err); isGap {
			gap.isUnlocated = true
		}
		s.report(inField(fmt.Sprintf("spec.generators[%d]", i), err))
	}
	return nil
}

// evaluate returns the parameters of each Application of a generator, and the generator's own template.
// depth counts the matrix generators around it.
func (s *step) evaluate(spec applicationSetSpec, fields map[string]any, depth int) (all []map[string]any, template map[string]any, err error) {
	var g generator
	if err := json.Unmarshal(document.Encode(fields), &g); err != nil {
		return nil, nil, describeInvalid(err)
	}
	switch {
	case g.List != nil:
		template = g.List.Template
		all, err = listParameters(g)
	case g.Git != nil && g.Git.RepoURL != "":
		template = g.Git.Template
		all, err = s.gitParameters(spec, g.Git)
	case g.Matrix != nil:
		template = g.Matrix.Template
		all, err = s.matrixParameters(spec, g.Matrix.Generators, depth+1)
	default:
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(fields)), func(name string) bool { return name == "selector" })
		err = unchecked(renderElsewhere, "the %s generator is not evaluated; only list, matrix, and git with a repoURL are", strings.Join(names, ", "))
	}
	if err != nil {
		return nil, nil, err
	}
	selector, err := metav1.LabelSelectorAsSelector(cmp.Or(g.Selector, &metav1.LabelSelector{}))
	if err != nil {
		return nil, nil, unchecked(renderElsewhere, "the generator's selector is not evaluated: %v", err)
	}
	isRejected := func(parameters map[string]any) bool { return !selector.Matches(labels.Set(flattened(parameters, ""))) }
	return slices.DeleteFunc(all, isRejected), template, nil
}

// matrixParameters combines two generators. The second can use the parameters of the first, which take precedence.
func (s *step) matrixParameters(spec applicationSetSpec, generators []map[string]any, depth int) (all []map[string]any, err error) {
	if len(generators) != 2 || depth > 2 {
		return nil, errors.New("a matrix must have two generators, and can be nested only once")
	}
	firsts, _, err := s.evaluate(spec, generators[0], depth)
	if err != nil {
		return nil, err
	}
	for _, first := range firsts {
		fields, err := spec.expand(generators[1], first)
		if err != nil || bytes.Contains(document.Encode(fields), []byte("<no value>")) {
			return nil, unchecked(renderElsewhere, "the second generator of the matrix is not evaluated: %v", cmp.Or(err, errors.New("a parameter has no value")))
		}
		seconds, _, err := s.evaluate(spec, fields.(map[string]any), depth)
		if err := cmp.Or(err, s.ctx.Err()); err != nil {
			return nil, err
		}
		if len(firsts)*len(seconds) > maxDeployers {
			return nil, unchecked(renderElsewhere, "the matrix has more than %d combinations", maxDeployers)
		}
		for _, second := range seconds {
			all = append(all, helm.Merge(second, first))
		}
	}
	return all, nil
}

func (s *step) generate(spec applicationSetSpec, fields map[string]any) error {
	all, override, err := s.evaluate(spec, fields, 0)
	if err != nil {
		return err
	}
	if len(all) == 0 && fields["list"] == nil {
		s.diagnostics = append(s.diagnostics, s.diagnostic(snapshot.Warning, codeInvalid, "spec.generators", "a generator matches no directory or file", "correct its paths or its selector"))
	}
	for _, parameters := range all {
		if s.ctx.Err() != nil {
			break
		}
		application, err := spec.application(helm.Merge(spec.Template, withoutEmpty(override)), parameters)
		if err != nil {
			return unchecked(renderElsewhere, "the template is not evaluated: %v", err)
		}
		identity := map[string]any{"apiVersion": "argoproj.io/v1alpha1", "kind": find.KindApplication.Kind, "metadata": map[string]any{"namespace": s.owner.ref.Namespace}}
		doc := manifest.Document{JSON: document.Encode(helm.Merge(application, identity))}
		if document.HeaderOf(doc).Metadata.Name == "" {
			return errors.New("the template gives an Application no name")
		}
		s.addGenerated([]manifest.Document{doc})
	}
	return nil
}

// withoutEmpty removes the empty strings of a generator's template, which its schema requires and which override nothing.
func withoutEmpty(fields map[string]any) map[string]any {
	for key, value := range fields {
		if nested, isMap := value.(map[string]any); isMap {
			withoutEmpty(nested)
		} else if value == nil || value == "" {
			delete(fields, key)
		}
	}
	return fields
}

func listParameters(g generator) ([]map[string]any, error) {
	if g.List.ElementsYAML == "" {
		return g.List.Elements, nil
	}
	var more struct {
		Elements []map[string]any `json:"elements"`
	}
	values, err := helm.ParseValues([]byte("elements:\n  " + strings.ReplaceAll(g.List.ElementsYAML, "\n", "\n  ")))
	if err != nil || json.Unmarshal(document.Encode(values), &more) != nil {
		return nil, errors.New("elementsYaml is not a valid YAML list of mappings")
	}
	return append(g.List.Elements, more.Elements...), nil
}

var invalidInName = regexp.MustCompile(`[^-a-z0-9.]`)

func normalizeName(name string) string {
	return strings.Trim(invalidInName.ReplaceAllString(strings.ToLower(name), "-"), "-.")
}

// flattened returns nested parameters by names such as "values.host".
func flattened(parameters map[string]any, prefix string) map[string]string {
	flat := map[string]string{}
	for key, value := range parameters {
		items, _ := value.([]any)
		for i, item := range items {
			maps.Copy(flat, flattened(map[string]any{strconv.Itoa(i): item}, prefix+key+"."))
		}
		if nested, isMap := value.(map[string]any); isMap {
			maps.Copy(flat, flattened(nested, prefix+key+"."))
		} else {
			flat[prefix+key] = scalarText(value)
		}
	}
	return flat
}
