package modules

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/wasm"
	"github.com/chancery-gateway/chancery/wasm/fault"
)

// Report is the status of one module, for display and JSON output.
type Report struct {
	Name   string `json:"name"`
	Source string `json:"source,omitempty"`
	// Error is the error in the module's configuration.
	Error     string     `json:"error,omitempty"`
	Live      *Version   `json:"live,omitempty"`
	Previous  []Version  `json:"previous,omitempty"`
	Candidate *Candidate `json:"candidate,omitempty"`
	Breaker   string     `json:"breaker,omitempty"`
	ProbeAt   *time.Time `json:"probeAt,omitempty"`
	// Instances is the total number of instances created, and Idle the number that are idle now.
	Instances int         `json:"instances"`
	Idle      int         `json:"idle"`
	Counts    wasm.Counts `json:"counts"`
	Log       []string    `json:"log,omitempty"`
	// ChangedItems is the number of items that the live version added, changed or removed in the last compile. It is nil before the
	// first compile with that version.
	ChangedItems *int `json:"changedItems,omitempty"`
	// Stopped describes the served routes that the live version stopped when it replaced another.
	Stopped string `json:"stopped,omitempty"`
	// Failing is set if the live version failed on some input of the last compile. ChangesNothing is set if its Rego rules had no effect.
	Failing        bool `json:"failing,omitempty"`
	ChangesNothing bool `json:"changesNothing,omitempty"`
}

// Translator returns the object that configures the module. A module from a directory has none.
func (r Report) Translator() (snapshot.Ref, bool) { return translatorOf(r.Name) }

// Version is one version of a module.
type Version struct {
	Digest  string    `json:"digest"`
	Name    string    `json:"name"`
	Version string    `json:"version"`
	Guard   string    `json:"guard"`
	Phases  []string  `json:"phases"`
	Since   time.Time `json:"since,omitzero"`
	// CompileMillis is how long compiling, or loading from the cache, took.
	CompileMillis int64 `json:"compileMillis"`
}

// Candidate is the version of the most recent attempt to load the module.
type Candidate struct {
	Digest  string             `json:"digest,omitempty"`
	Version string             `json:"version,omitempty"`
	Stage   string             `json:"stage"`
	Code    string             `json:"code,omitempty"`
	Reason  string             `json:"reason,omitempty"`
	RetryAt *time.Time         `json:"retryAt,omitempty"`
	Since   time.Time          `json:"since"`
	Signers []string           `json:"signers,omitempty"`
	Shadow  *wasm.ShadowReport `json:"shadow,omitempty"`
	// Confirmation is the ID with which the platform can confirm a held version.
	Confirmation string `json:"confirmation,omitempty"`
}

func optionalTime(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// Reports returns the state of every configured module, sorted by name.
func (m *Modules) Reports() []Report {
	var out []Report
	for _, s := range m.host.Status() {
		r := Report{Name: s.Name, Source: s.Source, Breaker: string(s.Breaker), ProbeAt: optionalTime(s.ProbeAt), Instances: s.Made, Idle: s.Idle, Counts: s.Counts}
		r.ChangedItems = m.changedItems(&s)
		m.mu.Lock()
		r.Stopped = m.describeStopped(&s)
		r.Failing = m.lastWrites.failed[s.Name]
		r.ChangesNothing = slices.Contains(m.specs.idle, s.Name)
		m.mu.Unlock()
		if s.SpecErr != nil {
			r.Error = s.SpecErr.Error()
		}
		if s.Live != nil {
			v := reportVersion(*s.Live)
			r.Live = &v
		}
		for _, p := range s.Previous {
			r.Previous = append(r.Previous, reportVersion(p))
		}
		if c := s.Candidate; c.Stage != "" {
			r.Candidate = &Candidate{Version: c.Version, Stage: string(c.Stage), RetryAt: optionalTime(c.RetryAt), Since: c.Since, Signers: c.Signers, Shadow: c.Shadow}
			if c.Digest != nil {
				r.Candidate.Digest = c.Digest.String()
			}
			if c.Err != nil {
				r.Candidate.Reason = c.Err.Error()
				if f, ok := errors.AsType[*fault.Error](c.Err); ok {
					r.Candidate.Code, r.Candidate.Confirmation = f.Code.ID, f.Confirmation
				}
			}
		}
		for _, l := range s.Logs {
			r.Log = append(r.Log, l.Text)
		}
		out = append(out, r)
	}
	return out
}

// LiveDigests returns the digest of each Translator's live version.
func (m *Modules) LiveDigests() map[snapshot.Ref]string {
	digests := map[snapshot.Ref]string{}
	for _, s := range m.host.Status() {
		if ref, ok := translatorOf(s.Name); ok && s.Live != nil {
			digests[ref] = s.Live.Digest.String()
		}
	}
	return digests
}

// Outdated returns the Translators whose live version was loaded for an earlier spec.
func (m *Modules) Outdated() (translators []snapshot.Ref) {
	for _, s := range m.host.Status() {
		if ref, ok := translatorOf(s.Name); ok && s.Outdated {
			translators = append(translators, ref)
		}
	}
	return translators
}

// translatorOf returns the Translator that configures a module. A module from a directory has none.
func translatorOf(module string) (snapshot.Ref, bool) {
	namespace, name, ok := strings.Cut(module, "/")
	return snapshot.Ref{Group: KindTranslator.Group, Kind: KindTranslator.Kind, Namespace: namespace, Name: name}, ok
}

func reportVersion(v wasm.Version) Version {
	out := Version{Digest: v.Digest.String(), Name: v.Name, Version: v.Version, Guard: string(v.Guard), Since: v.Since, CompileMillis: v.CompileTime.Milliseconds()}
	for _, p := range v.Phases {
		out.Phases = append(out.Phases, string(p))
	}
	return out
}

// ServeHTTP handles POST .../{action}?name=NAME, where the action is rollback, reset or reload. It accepts only loopback clients
// that send no Origin header.
func (m *Modules) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsLoopback() || r.Header.Get("Origin") != "" {
		http.Error(w, "only local clients are allowed", http.StatusForbidden)
		return
	}
	name, err := m.fullName(r.URL.Query().Get("name"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	switch r.PathValue("action") {
	case "rollback":
		err = m.host.Rollback(name)
		if fault.Is(err, fault.NoPrevious) {
			err = fmt.Errorf("%w; a rollback never unloads a first version, to which an earlier rollback may have returned. %s", err, removalAdvice(name))
		}
	case "reset":
		if err = m.host.Reset(name); err == nil {
			m.stale.Store(true)
			m.wake()
		}
	case "reload":
		if _, err = m.host.Find(name); err == nil {
			m.host.Look(name)
		}
	default:
		http.NotFound(w, r)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	for _, one := range m.Reports() {
		if one.Name == name {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(one) // a write error means that the client disconnected
		}
	}
}

// removalAdvice names the way back from a module's first version.
func removalAdvice(module string) string {
	const consequence = "That also removes the guards that it adds, so routes can open."
	if ref, isTranslator := translatorOf(module); isTranslator {
		return fmt.Sprintf("To remove it, run `kubectl -n %s delete translator %s`, or delete its manifest. %s", ref.Namespace, ref.Name, consequence)
	}
	return fmt.Sprintf("To remove it, delete %[1]s.wasm and %[1]s.json from the directory of --modules. %s", module, consequence)
}

// Collector returns the metrics of all modules.
func (m *Modules) Collector() prometheus.Collector { return wasm.Metrics{Host: m.host} }
