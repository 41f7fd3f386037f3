package session

import (
	"github.com/chancery-gateway/chancery/runtime/internal/input/gitops"
)

// WithFollower calls use with a Follower for the revisions. PreparePreview must have run with --follow.
func (sess *Session) WithFollower(revisions [][]string, use func(*gitops.Follower) error) error {
	o := sess.Input.follow.options
	o.Input = sess.Input.Options
	follower, err := gitops.New(o, revisions...)
	if err != nil {
		return err
	}
	defer sess.muteKustomize()()
	return use(follower)
}
