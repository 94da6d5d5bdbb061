package workload

import "github.com/sequitur-kv/sequitur/internal/kvsim/oracle"

// Consistency selects the consistency settings of a run's clients. With the zero value they have none, and send
// only explicit options.
type Consistency string

// The values of Consistency.
const (
	Strong      Consistency = "strong" // every call is strong
	AllSettings Consistency = "all"    // clients and calls are strong or available
)

// A setting gives a request the options that the real clients send under one consistency setting.
type setting func(r *Request)

func strongSetting(r *Request) {
	if r.Kind == Watch { // there is no strong watch
		r.Kind, r.Keys = Read, Keys()
	}
	r.Quorum = r.Kind == Read || r.Kind == List || r.Kind == Write
}

func availableSetting(r *Request) {
	if r.ID != AutoID || r.Quorum || oracle.NeedsQuorum(r.Changes) {
		return
	}
	r.ID, r.Stream = "", false
	r.Plain = r.Concern != ""
	if !r.Plain {
		r.Concern = "1"
	}
}

// applySettings gives each client a consistency setting, which some of its calls override.
func (g *generator) applySettings() {
	all := []setting{strongSetting, availableSetting}
	settings := all[:1]
	if g.Consistency == AllSettings {
		settings = all
	}
	generatesKeys := g.drawPercentage(50, 100, 100) // the other calls have no options, as with curl
	for client := range Clients {
		own, planned := pick(g, settings...), g.plan[client]
		for i := range planned {
			r := planned[i].Request.(Request)
			r.Plain = false
			if r.Concern == "1" {
				r.Concern = ""
			}
			if r.Kind == Write && r.ID == "" && !r.Garbled && g.Chance(generatesKeys) {
				r.ID = AutoID
			}
			r.Stream = r.Stream || r.ID == AutoID
			pick(g, own, own, own, pick(g, settings...))(&r)
			planned[i].Request = r
		}
	}
}
