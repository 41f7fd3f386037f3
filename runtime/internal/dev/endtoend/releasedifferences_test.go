package endtoend

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/chancery-gateway/chancery/snapshot/testenv"
)

const differencesFile = "testdata/release-differences.yaml"

// releaseDifference is a question to which two builds give different answers.
type releaseDifference struct {
	input, class string
	// change has the check and both answers, such as "request: served -> rejected".
	change  string
	subject string
}

// intendedDifference is an entry of differencesFile.
type intendedDifference struct {
	ChangeLog string   `json:"changeLog"`
	Class     string   `json:"class"`
	Change    string   `json:"change"`
	Inputs    []string `json:"inputs"`
}

type intendedDifferences []intendedDifference

func readIntendedDifferences(t *testing.T) (intended intendedDifferences) {
	if err := yaml.UnmarshalStrict([]byte(readText(t, "../../../../"+differencesFile)), &intended); err != nil {
		t.Fatalf("%s: %v", differencesFile, err)
	}
	return intended
}

// requiredMarks has the mark that the row of the change log needs for a change.
var requiredMarks = map[string]string{
	"request: rejected -> served": "**Widens access",
	"request: served -> rejected": "**Closes routes",
}

// check returns a problem for each difference without an entry, and for each entry without a difference or a row of the change log.
func (intended intendedDifferences) check(found []releaseDifference, changeLog string) (problems []string) {
	subjects := map[releaseDifference][]string{}
	for _, d := range found {
		subject := d.subject
		d.subject = ""
		subjects[d] = append(subjects[d], subject)
	}
	unlisted := maps.Clone(subjects)
	for _, entry := range intended {
		if problem := entry.checkRow(changeLog); problem != "" {
			problems = append(problems, fmt.Sprintf("%s: %q: %s", differencesFile, entry.ChangeLog, problem))
		}
		for _, input := range entry.Inputs {
			d := releaseDifference{input: input, class: entry.Class, change: entry.Change}
			if subjects[d] == nil {
				problems = append(problems, fmt.Sprintf("%s lists %s, but there is no such difference", differencesFile, d))
			}
			delete(unlisted, d)
		}
	}
	for d, all := range unlisted {
		problems = append(problems, fmt.Sprintf("%s is not in %s: %s (%d in all)", d, differencesFile, slices.Min(all), len(all)))
	}
	slices.Sort(problems)
	return problems
}

func (d releaseDifference) String() string {
	return fmt.Sprintf("%q of %s with the class %s", d.change, d.input, d.class)
}

// checkRow returns "" if the newest version in the change log has a row or an item that starts with the entry's text.
func (entry intendedDifference) checkRow(changeLog string) (problem string) {
	if entry.ChangeLog == "" || len(entry.Inputs) == 0 {
		return "an entry needs changeLog and inputs"
	}
	_, versions, _ := strings.Cut(changeLog, "\n## ")
	newest, _, _ := strings.Cut(versions, "\n## ")
	for line := range strings.Lines(newest) {
		if !strings.HasPrefix(line, "| "+entry.ChangeLog) && !strings.HasPrefix(line, "- "+entry.ChangeLog) {
			continue
		}
		if mark := requiredMarks[entry.Change]; !strings.Contains(line, mark) {
			problem = "its row lacks the mark " + strings.Trim(mark, "*")
			continue
		}
		return ""
	}
	return cmp.Or(problem, "no row of the change log starts with this text")
}

func TestOnlyListedDifferencesOfReleasesPass(t *testing.T) {
	t.Parallel()
	const changeLog = "# Change log\n## 2\n| `a` | **Closes routes** |\n- `b` is new.\n## 1\n| `c` | **Closes routes** |\n"
	const closes = "request: served -> rejected"
	found := []releaseDifference{{"shop", ownClass, closes, "GET /b"}, {"shop", ownClass, closes, "GET /a"}}
	const unlisted = `"request: served -> rejected" of shop with the class chancery is not in ` + differencesFile + ": GET /a (2 in all)"
	for name, c := range map[string]struct {
		entry intendedDifference
		want  []string
	}{
		"listed": {intendedDifference{"`a`", ownClass, closes, []string{"shop"}}, nil},
		"another class": {intendedDifference{"`a`", adoptedClass, closes, []string{"shop"}}, []string{unlisted,
			differencesFile + ` lists "request: served -> rejected" of shop with the class adopted, but there is no such difference`}},
		"a further input": {intendedDifference{"`a`", ownClass, closes, []string{"shop", "wiki"}}, []string{
			differencesFile + ` lists "request: served -> rejected" of wiki with the class chancery, but there is no such difference`}},
		"no input": {intendedDifference{"`a`", ownClass, closes, nil}, []string{unlisted,
			differencesFile + ": \"`a`\": an entry needs changeLog and inputs"}},
		"no mark": {intendedDifference{"`b`", ownClass, closes, []string{"shop"}}, []string{
			differencesFile + ": \"`b`\": its row lacks the mark Closes routes"}},
		"a row of an older version": {intendedDifference{"`c`", ownClass, closes, []string{"shop"}}, []string{
			differencesFile + ": \"`c`\": no row of the change log starts with this text"}},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.EqualLines(t, intendedDifferences{c.entry}.check(found, changeLog), c.want...)
		})
	}
}
