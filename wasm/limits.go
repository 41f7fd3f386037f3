package wasm

import (
	"time"

	"github.com/chancery-gateway/chancery/wasm/abi"
)

// Default limits, used unless the manifest or the grant sets one. They fit a Go guest that processes a few hundred KiB of JSON,
// which needs 130 to 190 pages and about 4 million units of fuel per 100 KiB.
const (
	DefaultPages        = 512
	DefaultFuel         = 200_000_000
	DefaultMilliseconds = 2000
	DefaultInputBytes   = 4 << 20
	DefaultOutputBytes  = 4 << 20
)

// Hard limits that no grant can raise.
const (
	// maxPages limits an instance's memory to 128 MiB, so that a bulk memory operation, which cannot be interrupted, stays short.
	maxPages = 2048
	// maxModuleBytes bounds the size of a module.
	maxModuleBytes = 64 << 20
	// maxManifestBytes bounds the manifest section.
	maxManifestBytes = 256 << 10
	// maxKinds bounds the kinds that a manifest names, maxFields the fields of one of them.
	maxKinds, maxFields = 64, 64
	// startMilliseconds bounds instantiation and configuration.
	startMilliseconds = 5000
)

// effectiveLimits returns the limits that the manifest requests, capped by the grant.
func effectiveLimits(manifest, grant abi.Limits) abi.Limits {
	return abi.Limits{
		Pages:        min(capLimit(manifest.Pages, grant.Pages, DefaultPages), maxPages),
		Fuel:         capLimit(manifest.Fuel, grant.Fuel, DefaultFuel),
		Milliseconds: capLimit(manifest.Milliseconds, grant.Milliseconds, DefaultMilliseconds),
		InputBytes:   capLimit(manifest.InputBytes, grant.InputBytes, DefaultInputBytes),
		OutputBytes:  capLimit(manifest.OutputBytes, grant.OutputBytes, DefaultOutputBytes),
	}
}

// capLimit returns the smaller of requested and grant. An unset grant means the default, and an unset request means the grant.
func capLimit[T int | int64 | uint32](requested, grant, defaultLimit T) T {
	if grant <= 0 {
		grant = defaultLimit
	}
	if requested <= 0 {
		return grant
	}
	return min(requested, grant)
}

func budgetOf(l abi.Limits) budget {
	return budget{fuel: l.Fuel, time: time.Duration(l.Milliseconds) * time.Millisecond, input: l.InputBytes, output: l.OutputBytes}
}

// budget holds the resource limits of one call.
type budget struct {
	fuel          int64
	time          time.Duration
	input, output int
	// lookups is nil for a call without look-ups.
	lookups *callLookups
}
