package modules

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
)

// sharedDirectoryPrefix begins the key of a module from Options.Folder. It is not a valid namespace.
const sharedDirectoryPrefix = "_directory/"

// sharedKey includes the UID, so that a recreated Translator does not inherit a version.
func sharedKey(translator *snapshot.Object) string {
	return translator.Namespace + "/" + translator.Name + "_" + translator.UID
}

// Exchange is wasm.Host.Exchange for all modules. Before the first Take, it only saves the stored state for that call.
func (m *Modules) Exchange(stored map[string]wasm.SharedState, window time.Duration) map[string]wasm.SharedState {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.specs.initialized {
		m.specs.shared = stored
		return stored
	}
	own := map[string]wasm.SharedState{}
	if slices.ContainsFunc(m.specs.unreadable, cannotList) {
		maps.Copy(own, stored)
	}
	for _, s := range m.specs.directory {
		own[sharedDirectoryPrefix+s.Name] = m.host.Exchange(s.Name, stored[sharedDirectoryPrefix+s.Name], window)
	}
	for name, o := range m.specs.byName {
		own[sharedKey(o)] = m.host.Exchange(name, stored[sharedKey(o)], window)
	}
	return own
}

// seed gives the host the versions that other replicas run. It requires Modules.mu.
func (m *Modules) seed(translators []*snapshot.Object) {
	for key, state := range m.specs.shared {
		if name, ok := strings.CutPrefix(key, sharedDirectoryPrefix); ok {
			m.host.Seed(name, state)
		}
	}
	for _, o := range translators {
		m.host.Seed(o.Namespace+"/"+o.Name, m.specs.shared[sharedKey(o)])
	}
	m.specs.shared = nil
}
