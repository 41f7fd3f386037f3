package jwks

import (
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/chancery-gateway/chancery/snapshot/statefile"
)

const stateFile = "jwt-keys.json"

var stateFormat = statefile.Format{Name: "JWT keys", Version: 1, Layout: statefile.JSONMember}

type storedState struct {
	Sets map[string]storedKeys `json:"sets"`
	// Documents are the discovery documents of issuers. Sets has only keys.
	Documents map[string]storedKeys `json:"documents,omitempty"`
}

type storedKeys struct {
	Keys    []byte    `json:"keys"`
	Fetched time.Time `json:"fetched"`
}

func (c *Cache) load() {
	if c.options.Dir == "" {
		return
	}
	state, err := statefile.ReadJSON[storedState](stateFormat, filepath.Join(c.options.Dir, stateFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.options.Log.Warn("cannot load the stored JWT keys", "error", err)
	}
	c.restore(state.Sets)
	c.restore(state.Documents)
}

func (c *Cache) restore(byID map[string]storedKeys) {
	for id, stored := range byID {
		// An operator may have edited the file.
		if keys, err := usableStored(id, stored.Keys); err == nil {
			stored.Keys = keys
			c.sets[id] = &keySet{storedKeys: stored, offer: stored}
		}
	}
}

// save writes the state file if it is outdated.
func (c *Cache) save() {
	outdated := c.unsaved.Swap(false)
	if !outdated || c.options.Dir == "" {
		return
	}
	state := storedState{Sets: map[string]storedKeys{}, Documents: map[string]storedKeys{}}
	c.mu.Lock()
	for id, set := range c.sets {
		switch {
		case set.Keys == nil, set.borrowed:
		case isDocument(id):
			state.Documents[id] = set.storedKeys
		default:
			state.Sets[id] = set.storedKeys
		}
	}
	c.mu.Unlock()
	if err := stateFormat.WriteJSON(filepath.Join(c.options.Dir, stateFile), state); err != nil {
		c.unsaved.Store(true)
		c.options.Log.Warn("cannot store the JWT keys", "error", err)
	}
}
