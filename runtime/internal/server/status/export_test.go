package status

// Writes returns how many statuses were written so far.
func (w *Writer) Writes() int64 { return w.writes.Load() }
