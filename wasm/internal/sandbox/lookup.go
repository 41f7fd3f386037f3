package sandbox

import "github.com/tetratelabs/wazero/api"

// LookupFailure ends a call whose look-up is invalid or exceeds a limit. A guest could take an empty answer for a missing guard.
type LookupFailure struct{ Err error }

func (e *LookupFailure) Error() string { return e.Err.Error() }

// lookup returns the size of a query's answer, and writes the answer if the guest's buffer is large enough.
func lookup(s *State, mem api.Memory, args []uint64) uint64 {
	if s.Lookup == nil {
		panic(&GuestFailure{`lookup works only in phase lower, with the feature "lookup" in the manifest`})
	}
	query, hasQuery := mem.Read(uint32(args[0]), uint32(args[1]))
	buffer, hasBuffer := mem.Read(uint32(args[2]), uint32(args[3]))
	if !hasQuery || !hasBuffer {
		panic(&GuestFailure{"lookup was given a query or buffer outside of memory"})
	}
	answer, err := s.Lookup(query)
	if err != nil {
		panic(&LookupFailure{err})
	}
	if len(answer) <= len(buffer) {
		copy(buffer, answer)
	}
	return uint64(len(answer))
}
