package forming

import (
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Pledge is the former name of Vote.
//
// Deprecated: use Vote.
func (f *Bootstrapper) Pledge() (proposal view.BootstrapProposal, fresh, replaced, ok bool) {
	return f.Vote()
}

// Pledged is the former name of ReceiveVote.
//
// Deprecated: use ReceiveVote.
func (f *Bootstrapper) Pledged(from view.IncarnationID, proposal view.BootstrapProposal) {
	f.ReceiveVote(from, proposal)
}

// Founding is the former name of LastVote.
//
// Deprecated: use LastVote.
func (f *Bootstrapper) Founding() view.BootstrapProposal { return f.LastVote() }

// Obstacle is the former name of NotServingReason.
//
// Deprecated: use NotServingReason.
func (f *Bootstrapper) Obstacle() string { return f.NotServingReason() }

// Former is the former name of Bootstrapper.
//
// Deprecated: use Bootstrapper.
type Former = Bootstrapper

// Ask is the former name of NewHello.
//
// Deprecated: use NewHello.
func (f *Bootstrapper) Ask(index int, challenge uint64) *wire.Hello {
	return f.NewHello(index, challenge)
}

// Answer is the former name of NewWelcome.
//
// Deprecated: use NewWelcome.
func Answer(h *wire.Hello, self view.InitialMember, addresses []string, shardCount int) *wire.Welcome {
	return NewWelcome(h, self, addresses, shardCount)
}

// Welcomed is the former name of ReceiveWelcome.
//
// Deprecated: use ReceiveWelcome.
func (f *Bootstrapper) Welcomed(incarnation view.IncarnationID, w *wire.Welcome) bool {
	return f.ReceiveWelcome(incarnation, w)
}

// Met is the former name of ReceiveWelcomeFromUnlistedPeer.
//
// Deprecated: use ReceiveWelcomeFromUnlistedPeer.
func (f *Bootstrapper) Met(w *wire.Welcome) { f.ReceiveWelcomeFromUnlistedPeer(w) }

// Formed is the former name of AgreedProposal.
//
// Deprecated: use AgreedProposal.
func (f *Bootstrapper) Formed() (proposal view.BootstrapProposal, ok bool) { return f.AgreedProposal() }

// Joining is the former name of JoinStatusMessage.
//
// Deprecated: use JoinStatusMessage.
func (f *Bootstrapper) Joining() string { return f.JoinStatusMessage() }

// Waiting is the former name of MissingVotesMessage.
//
// Deprecated: use MissingVotesMessage.
func (f *Bootstrapper) Waiting() string { return f.MissingVotesMessage() }
