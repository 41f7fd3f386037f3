package api

import "testing"

func TestOnlyNearMisspellingsMeanAllowLists(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]bool{
		"chancery.dev/allow-lists":         true,
		"chancery.dev/allowList":           true,
		"chancery.dev/alow-list":           true,
		"chancery.dev/allow-lsits":         true,
		"chancery.dev/allow-lsts":          true,
		"chancery.dev/allowed-list":        true,
		"chancery.dev/address-lists":       true,
		"chancery.dev.allow-lists":         true,
		"chancery.io/allow-lists":          true,
		"chancery/allow-lists":             true,
		"chancrey.dev/allow-lists":         true,
		"chancery.example.com/allowlist":   false,
		"chancery.example.com.allowlist":   false,
		"chancery-allowlist-owner":         false,
		"chancery.dev/allow-hosts":         false,
		"chancery.dev/allow-ports":         false,
		"chancery.dev/deny-lists":          false,
		"chancery.dev/allow-lists-applied": false,
		"example.com/allow-lists":          false,
	} {
		if got := MeansAllowLists(key); got != want {
			t.Errorf("%s: got %t, want %t", key, got, want)
		}
	}
}

func TestKeysOfOtherProgramsDoNotResembleAllowLists(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]bool{
		"chancery.dev/allow-ips":  true,
		"chancry.dev/alow-lsts":   true,
		"chancry.dev.allow-lists": true,
		"chancery.dev/deny-lists": false,
		"channel.dev/allow-lists": false,
	} {
		if got := ResemblesAllowLists(key); got != want {
			t.Errorf("%s: got %t, want %t", key, got, want)
		}
	}
}
