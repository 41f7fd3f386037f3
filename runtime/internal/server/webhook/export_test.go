package webhook

import (
	"context"

	"github.com/chancery-gateway/chancery/snapshot"
)

func admitAll(*Outcome) bool { return true }

// Review returns the outcome of creating or updating the object.
func (t *Trial) Review(ctx context.Context, o *snapshot.Object) (*Outcome, error) {
	return t.DecideEdit(ctx, Edit{Object: o}, admitAll)
}

// Without returns the outcome of deleting the object.
func (t *Trial) Without(ctx context.Context, r snapshot.Ref) (*Outcome, error) {
	return t.DecideEdit(ctx, Edit{Object: &snapshot.Object{Ref: r}, Deletion: true}, admitAll)
}
