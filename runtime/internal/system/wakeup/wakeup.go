// Package wakeup wakes the loops of a running process.
package wakeup

// Signal wakes the receiver of a channel with capacity 1, without blocking.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
