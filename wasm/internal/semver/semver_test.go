package semver

import "testing"

func TestOlderOrdersVersions(t *testing.T) {
	t.Parallel()
	ascending := []string{"0.9.0", "0.10.0", "1.0.0-2", "1.0.0-rc", "1.0.0-rc.01", "1.0.0-rc.2", "1.0.0-rc.10", "1.0.0-rc.a", "1.0.0",
		"2.0.0-2027.01.05", "2.0.0-2027.01.06", "2.0.0"}
	for i, a := range ascending {
		for j, b := range ascending {
			if got := Older(a, b); got != (i < j) {
				t.Errorf("Older(%q, %q) is %v", a, b, got)
			}
		}
	}
}

func TestInvalidVersionsHaveNoOrder(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"", "1.2", "v1.2.3", "01.2.3", "1.2.3+build", "1.2.3-", "1.2.3-a..b"} {
		if IsValid(version) || Older(version, "9.0.0") || Older("0.0.1", version) {
			t.Errorf("%q counts as a version", version)
		}
	}
}
