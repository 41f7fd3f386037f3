package review

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/rulediff"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
)

// addRuleFiles lists the edits of the files in the paths.
func (r *reviewer) addRuleFiles(ctx context.Context, paths ...string) {
	rules := append(r.report.Rules, onlyListed(r.changedFiles(ctx, paths...))...)
	slices.SortFunc(rules, func(a, b rulediff.Change) int { return strings.Compare(a.Name, b.Name) })
	r.report.Rules = union(nil, rules)
}

// changedFiles returns the files in the paths that differ between the merge base and the working tree.
func (r *reviewer) changedFiles(ctx context.Context, paths ...string) (changes []compare.Change) {
	for _, path := range paths {
		if relative, isVersioned := r.inRepository(ctx, path); isVersioned {
			changes = append(changes, changesBetween(digestsOf(r.base.Dir, relative), digestsOf(r.repository.Root, relative))...)
		}
	}
	return changes
}

// digestsOf returns the digests of the files in a path below a root. An unreadable file counts as missing.
func digestsOf(root, path string) map[string]string {
	tree, digests := os.DirFS(root), map[string]string{}
	_ = fs.WalkDir(tree, path, func(name string, _ fs.DirEntry, _ error) error { // this function returns no error
		info, err := fs.Stat(tree, name)
		if err != nil || !info.Mode().IsRegular() || slices.Contains(strings.Split(name, "/"), ".git") {
			return nil
		}
		if content, err := fs.ReadFile(tree, name); err == nil {
			digests[name] = fmt.Sprintf("%x", sha256.Sum256(content))
		}
		return nil
	})
	return digests
}

// addRuleObjects lists the edits of the objects that configure policies and translators. Like all objects, they come from the change.
func (r *reviewer) addRuleObjects(old, now *preview.Result) {
	sideOf := func(side *preview.Result) rulediff.Side {
		unchecked := map[string]bool{}
		for _, g := range side.Gaps {
			for _, namespace := range g.Namespaces {
				unchecked[namespace] = true
			}
			// The Application of another repository can have objects in any namespace, but creates only this one.
			if o := side.Input.Get(g.Object.GroupKind(), g.Object.Namespace, g.Object.Name); o != nil {
				unchecked[plain.TextAt(plain.Decode(o.Raw), "spec.destination.namespace")] = true
			}
		}
		return rulediff.Side{Admitter: side.Admitter, Objects: side.Input.Snapshot, Admitted: side.Admitted, Diagnostics: side.Diagnostics,
			UncheckedNamespaces: unchecked}
	}
	translatorsOf := func(side *preview.Result) map[string]string {
		hashes := map[string]string{}
		for o := range side.Input.List(modules.KindTranslator) {
			hashes[o.Ref.String()] = o.Hash.String()
		}
		return hashes
	}
	changes := rulediff.Compare(sideOf(old), sideOf(now))
	// A new exception only tightens its Tenant, but the team can lose its certificate or listener with it.
	for _, d := range serving.StoppedByExceptions(old.Result, now.Result) {
		if i := slices.IndexFunc(changes, func(c rulediff.Change) bool { return c.Name == d.Object.String() }); i >= 0 {
			changes[i].NeedsApproval = append(changes[i].NeedsApproval, d.Message+"; "+d.Help)
		}
	}
	r.report.Rules = append(r.report.Rules, changes...)
	r.report.Rules = append(r.report.Rules, onlyListed(changesBetween(translatorsOf(old), translatorsOf(now)))...)
}

// rulesToApprove returns the items of the changes that fail the check "rules".
func (r *Report) rulesToApprove() []item {
	return itemsOf(slices.DeleteFunc(slices.Clone(r.Rules), needsNoApproval), ruleItem)
}

// otherRules returns the items of the changes that are only listed.
func (r *Report) otherRules() []item {
	return itemsOf(slices.DeleteFunc(slices.Clone(r.Rules), needsApproval), ruleItem)
}

func needsApproval(c rulediff.Change) bool   { return len(c.NeedsApproval) > 0 }
func needsNoApproval(c rulediff.Change) bool { return !needsApproval(c) }

// ruleItem starts with the reasons for an approval, because a comment cuts the end of a long item.
func ruleItem(c rulediff.Change) item {
	lines := []string{c.Change + ": " + c.Name}
	for _, reason := range c.NeedsApproval {
		lines = append(lines, "needs approval: "+reason)
	}
	for _, f := range c.Fields {
		lines = append(lines, fieldLine(c, f))
	}
	if len(c.Waived) > 0 {
		lines = append(lines, "newly waives: "+firstNames(c.Waived))
	}
	if len(c.Denied) > 0 {
		lines = append(lines, "newly denies: "+firstNames(c.Denied))
	}
	return item{text: strings.Join(lines, "\n"), position: c.Position, names: []string{c.Name}}
}

func fieldLine(c rulediff.Change, f rulediff.Field) string {
	switch {
	case f.IsHidden:
		return f.Name + ": (value not shown)"
	case c.Change == compare.Added && f.Before == "":
		return f.Name + ": " + f.After
	}
	return f.Name + ": " + cmp.Or(f.Before, "(unset)") + " -> " + cmp.Or(f.After, "(unset)")
}

func firstNames(names []string) string {
	shown := names[:min(len(names), maxRoutes)]
	return strings.TrimSpace(strings.Join(shown, ", ") + "\n" + omitted(len(names)-len(shown)))
}

// onlyListed converts the changes of files and Translators, which need no approval.
func onlyListed(changes []compare.Change) (rules []rulediff.Change) {
	for _, c := range changes {
		rules = append(rules, rulediff.Change{Change: c.Change, Name: c.Name})
	}
	return rules
}

// changesBetween compares two maps from names to digests.
func changesBetween(old, now map[string]string) (changes []compare.Change) {
	all := maps.Clone(old)
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch {
		case old[name] == "":
			changes = append(changes, compare.Change{Change: compare.Added, Name: name})
		case now[name] == "":
			changes = append(changes, compare.Change{Change: compare.Removed, Name: name})
		case old[name] != now[name]:
			changes = append(changes, compare.Change{Change: compare.Changed, Name: name})
		}
	}
	return changes
}
