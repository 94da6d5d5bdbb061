package forming

import "github.com/sequitur-kv/sequitur/core/view"

// Pledge is the former name of Vote.
//
// Deprecated: use Vote.
func (f *Former) Pledge() (proposal view.BootstrapProposal, fresh, replaced, ok bool) {
	return f.Vote()
}

// Pledged is the former name of ReceiveVote.
//
// Deprecated: use ReceiveVote.
func (f *Former) Pledged(from view.IncarnationID, proposal view.BootstrapProposal) {
	f.ReceiveVote(from, proposal)
}

// Founding is the former name of LastVote.
//
// Deprecated: use LastVote.
func (f *Former) Founding() view.BootstrapProposal { return f.LastVote() }

// Obstacle is the former name of NotServingReason.
//
// Deprecated: use NotServingReason.
func (f *Former) Obstacle() string { return f.NotServingReason() }
