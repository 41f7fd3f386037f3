package review

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	policy "github.com/chancery-gateway/chancery/policies/api"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/compare"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/modules"
	"github.com/chancery-gateway/chancery/runtime/internal/preview"
	"github.com/chancery-gateway/chancery/snapshot"
)

// addRuleFiles lists the edits of the files in the paths.
func (r *reviewer) addRuleFiles(ctx context.Context, paths ...string) {
	rules := append(r.report.Rules, r.changedFiles(ctx, paths...)...)
	slices.SortFunc(rules, func(a, b compare.Change) int { return strings.Compare(a.Name, b.Name) })
	r.report.Rules = slices.Compact(rules)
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
			digests[name] = plain.Digest(content)
		}
		return nil
	})
	return digests
}

// addRuleObjects lists the edits of the objects that configure policies. Like all objects, they come from the change.
func (r *reviewer) addRuleObjects(old, now *preview.Result) {
	hashesOf := func(side *preview.Result) map[string]string {
		hashes := map[string]string{}
		for _, kind := range []snapshot.GroupKind{policy.KindPolicy, policy.KindException, policy.KindTenant, modules.KindTranslator} {
			for o := range side.Input.List(kind) {
				hashes[o.Ref.String()] = o.Hash.String()
			}
		}
		return hashes
	}
	r.report.Rules = append(r.report.Rules, changesBetween(hashesOf(old), hashesOf(now))...)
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
