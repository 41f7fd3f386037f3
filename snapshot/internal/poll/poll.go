// Package poll paces the waits of test fixtures.
package poll

import "time"

// Pause sleeps between two checks of a condition. The pause grows with the wait, because a check is often a request that takes CPU
// time from the server that is awaited.
func Pause(begun time.Time) {
	const shortest, longest = 2 * time.Millisecond, 100 * time.Millisecond
	time.Sleep(min(max(time.Since(begun)/10, shortest), longest))
}
