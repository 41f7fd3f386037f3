package golden

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	// emissaryInput matches a resource of Emissary's API, a reference to one, and its annotations.
	emissaryInput = regexp.MustCompile(`getambassador\.io`)
	emissaryName  = regexp.MustCompile(`\b((TCP)?Mapping|Host|Listener|Module|(Auth|RateLimit|Log|Tracing)Service|TLSContext)s?\b|` +
		`Emissary|Ambassador|ambassador_id|getambassador\.io`)
	diagnosticLine = regexp.MustCompile(`(?m)^(\S+ )?(error|warning|info) CH-.*`)
)

// TestCases keeps want.txt equal to the result.
func TestDiagnosticsNameEmissaryOnlyIfTheInputDoes(t *testing.T) {
	t.Parallel()
	entries, err := os.ReadDir(casesDir)
	if err != nil {
		t.Fatal(err)
	}
	checked := 0
	for _, entry := range entries {
		c := goldenCase(entry.Name())
		printsRegoInput := strings.HasPrefix(entry.Name(), "rego-input-") // Its names are an interface.
		if printsRegoInput || emissaryInput.MatchString(c.read(t, "input.yaml")+c.read(t, "previous.yaml")) {
			continue
		}
		for _, line := range diagnosticLine.FindAllString(c.read(t, "want.txt"), -1) {
			checked++
			if name := emissaryName.FindString(strings.ReplaceAll(line, "Host header", "")); name != "" {
				t.Errorf("%s has no resource of Emissary, but a diagnostic names %s:\n%s", c, name, line)
			}
		}
	}
	if checked == 0 {
		t.Error("no diagnostic was checked")
	}
}
