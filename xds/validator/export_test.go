package validator

import "context"

// Start starts Envoy if it is not running, so that the first call to Judge finds it.
func (v *Validator) Start(ctx context.Context) error {
	v.runMu.Lock()
	defer v.runMu.Unlock()
	_, err := v.ensureChild(ctx)
	return err
}
