// Package forming bootstraps a cluster: it decides, exactly once, on the initial members (SPEC §4).
//
// The setting VIEW lists the addresses of the initial members. An incarnation is a node from an empty disk until it
// loses its data. Each initial member learns by challenge and response which incarnation runs at each address, so a
// delayed message can never replace newer knowledge of a peer. Once it knows them all, it votes for that list, and
// persists this bootstrap vote before sending it. The cluster is formed when every incarnation in a list has voted for
// that same list. An incarnation that ended in between cannot have voted, and a node never returns to a list that it
// has abandoned. A node that learns of an existing cluster joins it instead.
//
// A peer is identified by the address that it reports, which VIEW may spell differently. A peer that responds under
// an entirely different name is not accepted as an initial member, because a name that resolves to different nodes
// over time could let two clusters form. The mismatch is reported instead. An existing cluster may be found under any
// name.
//
// A node with a host requests the hosts of its peers with an even challenge, since release 0.7.0 sends its host only then.
// A vote has hosts only if all members have sent theirs.
package forming

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Bootstrapper is the state of one initial member while it forms a new cluster with the others. Create one with New.
type Bootstrapper struct {
	self        int
	view        []string // sorted
	shardCount  int      // as configured on this node; 0 if unspecified
	peers       []peer   // by index in view; self included
	outsideView []peer   // members of this node's cluster that VIEW does not list
}

// peer is what a node knows about another initial member during bootstrap.
type peer struct {
	challenge     uint64 // of the pending Hello; zero if none
	hellos        int    // how many it has been sent
	unanswered    int    // how many since its last response
	member        view.InitialMember
	known         bool
	mismatched    view.InitialMember // the node that responded here under another name, if any
	view          []string
	viewDiffers   bool // from this node's
	shardCount    int
	formed        bool                   // the peer belongs to a cluster
	hasQuorum     bool                   // the peer sees a majority of that cluster's voters as up
	missingVoters string                 // the voters that it sees as missing
	vote          view.BootstrapProposal // its last vote; a vote lists all incarnations, so a stale one never matches
}

// New returns the bootstrap state for the node at self.Address. addresses must contain that address, and be sorted
// and free of duplicates. voted is this incarnation's vote from before a restart, or the zero value.
func New(self view.InitialMember, addresses []string, shardCount int, voted view.BootstrapProposal) *Bootstrapper {
	addresses = deduplicateAddresses(addresses, self.Address)
	f := &Bootstrapper{view: addresses, shardCount: shardCount, peers: make([]peer, len(addresses))}
	f.self = slices.Index(addresses, self.Address)
	for _, p := range voted.Founders {
		// After a restart, start from the incarnations in the persisted vote. Otherwise this node could accept an
		// incarnation that is older than one that it has already voted for.
		if i := slices.IndexFunc(addresses, func(a string) bool { return SameAddress(a, p.Address) }); i >= 0 {
			f.peers[i] = peer{member: p, known: true, view: addresses, shardCount: voted.ShardCount}
		}
		if p.Life == self.Life { // votes with two locations could form two clusters
			self.Location = p.Location
			self.Restoring = p.Restoring
			self.Host = p.Host
		}
	}
	f.peers[f.self] = peer{member: self, known: true, view: addresses, shardCount: shardCount, vote: voted}
	return f
}

// Peers returns the sorted addresses of all initial members, including this node.
func (f *Bootstrapper) Peers() []string { return f.view }

// ExtendWelcome sets the fields of w that only a bootstrap needs, unless the node is joining a cluster.
func (f *Bootstrapper) ExtendWelcome(w *wire.Welcome) {
	if self := &f.peers[f.self].member; f.JoinStatusMessage() == "" {
		w.Location = self.Location
		w.Restoring = self.Restoring
		if w.Challenge%2 == 0 {
			w.Host = self.Host
		}
	}
}

// NewHello returns the Hello message that asks the peer at index to identify itself. challenge is a new, nonzero nonce
// that the response must echo. Responses to earlier challenges no longer count. A node with a host makes it even.
func (f *Bootstrapper) NewHello(index int, challenge uint64) *wire.Hello {
	if f.peers[f.self].member.Host != "" {
		challenge = max(challenge&^1, 2)
	}
	p := &f.peers[index]
	p.challenge = challenge
	p.hellos++
	p.unanswered++
	return &wire.Hello{Address: f.view[f.self], Challenge: challenge, View: f.view, ShardCount: f.shardCount}
}

// NewWelcome returns the Welcome message with which a node that belongs to no cluster responds to the Hello h.
func NewWelcome(h *wire.Hello, self view.InitialMember, addresses []string, shardCount int) *wire.Welcome {
	return &wire.Welcome{Address: self.Address, Challenge: h.Challenge, Key: self.Key, View: addresses, ShardCount: shardCount}
}

// RepeatHello is like NewHello, but keeps the previous challenge until it has a response, so that a slow response counts.
func (f *Bootstrapper) RepeatHello(index int, challenge uint64) *wire.Hello {
	return f.NewHello(index, cmp.Or(f.peers[index].challenge, challenge))
}

// ReceiveWelcome processes the Welcome message w from the given incarnation. It reports whether w is a valid response
// to the latest Hello sent to that peer.
func (f *Bootstrapper) ReceiveWelcome(incarnation view.IncarnationID, w *wire.Welcome) bool {
	i := slices.IndexFunc(f.peers, func(p peer) bool { return p.challenge == w.Challenge })
	if w.Challenge == 0 || i < 0 || i == f.self {
		return false
	}
	p := &f.peers[i]
	// The peer responded under an unexpected address. That is acceptable only from a member of an existing cluster, and
	// not if it has this node's own address, because this node would then replace it.
	if !SameAddress(w.Address, f.view[i]) && (!w.Formed || SameAddress(w.Address, f.view[f.self])) {
		p.challenge = 0
		p.known = false
		p.formed = false
		p.mismatched = view.InitialMember{Address: w.Address, Life: incarnation}
		return !w.Formed
	}
	p.challenge = 0
	p.unanswered = 0
	p.member = view.InitialMember{Address: w.Address, Life: incarnation, Key: w.Key, Location: w.Location, Restoring: w.Restoring}
	p.member.Host = w.Host
	p.known = true
	p.mismatched = view.InitialMember{}
	p.view = w.View
	p.viewDiffers = !SameView(w.View, f.view)
	p.shardCount = w.ShardCount
	p.formed = w.Formed
	p.hasQuorum = w.Decides
	p.missingVoters = w.Missing
	return true
}

// ReceiveWelcomeFromUnlistedPeer processes a Welcome from a node that VIEW does not list, but that belongs to the
// cluster of which this node was a member. This node then joins that cluster instead of forming a new one.
func (f *Bootstrapper) ReceiveWelcomeFromUnlistedPeer(w *wire.Welcome) {
	host := peer{member: view.InitialMember{Address: w.Address}, formed: true, hasQuorum: w.Decides, missingVoters: w.Missing}
	if i := slices.IndexFunc(f.outsideView, func(p peer) bool { return p.member.Address == w.Address }); i >= 0 {
		f.outsideView[i] = host
		return
	}
	f.outsideView = append(f.outsideView, host)
}

// AddressOf returns the address that an incarnation has reported, or "" if it has not responded.
func (f *Bootstrapper) AddressOf(incarnation view.IncarnationID) string {
	for i := range f.peers {
		if f.peers[i].known && f.peers[i].member.Life == incarnation {
			return f.peers[i].member.Address
		}
	}
	return ""
}

// ReceiveVote records the bootstrap vote of an incarnation.
func (f *Bootstrapper) ReceiveVote(incarnation view.IncarnationID, proposal view.BootstrapProposal) {
	for i := range f.peers {
		if p := &f.peers[i]; p.known && p.member.Life == incarnation {
			p.vote = proposal
		}
	}
}

// Vote returns this node's current bootstrap vote. fresh is true if the vote is new, in which case it must be
// persisted before it is sent. replaced is true if it replaces an earlier vote. ok is false while the node cannot
// vote.
func (f *Bootstrapper) Vote() (proposal view.BootstrapProposal, fresh, replaced, ok bool) {
	return f.VoteUpTo(release.Formats)
}

// VoteUpTo is like Vote, but proposes a minimum release of at most limit.
func (f *Bootstrapper) VoteUpTo(limit release.Number) (proposal view.BootstrapProposal, fresh, replaced, ok bool) {
	hasUnknownPeer := slices.ContainsFunc(f.peers, func(p peer) bool { return !p.known })
	if hasUnknownPeer || f.NotServingReason() != "" { // the first test avoids formatting a message
		return view.BootstrapProposal{}, false, false, false
	}
	proposal = view.BootstrapProposal{
		MinRelease: limit,
		ShardCount: f.requestedShardCount(),
		Founders:   make([]view.InitialMember, len(f.peers)),
	}
	for i := range f.peers {
		proposal.Founders[i] = f.peers[i].member
		// An earlier release cannot vote for a later one. This node's own vote counts too, so it never returns to one.
		proposal.MinRelease = min(proposal.MinRelease, cmp.Or(f.peers[i].vote.MinRelease, limit))
	}
	slices.SortFunc(proposal.Founders, func(a, b view.InitialMember) int { return strings.Compare(a.Address, b.Address) })
	own := &f.peers[f.self]
	lacksHost := func(p peer) bool { return p.member.Host == "" }
	if !proposal.MinRelease.Enables(release.Hosts) || slices.ContainsFunc(f.peers, lacksHost) {
		own.member.Host = "" // so this node never returns to a vote with hosts, and its next Welcome makes the others follow
		for i := range proposal.Founders {
			proposal.Founders[i].Host = ""
		}
	}
	replaced = len(own.vote.Founders) > 0
	fresh = !own.vote.Equal(proposal)
	own.vote = proposal
	return proposal, fresh, fresh && replaced, true
}

// ShouldRepeatVote reports whether this node's vote should accompany its latest Hello to the peer at index. While the
// bootstrap waits for a member that does not respond, only every few do: a peer needs the vote only if it has lost it,
// and has that of the silent member.
func (f *Bootstrapper) ShouldRepeatVote(index int) bool {
	const patience = 8 // in Hellos
	return f.peers[index].hellos%patience == 0 ||
		!slices.ContainsFunc(f.peers, func(p peer) bool { return p.unanswered > patience && !p.vote.Equal(f.LastVote()) })
}

// LastVote returns this node's last vote, or the zero value.
func (f *Bootstrapper) LastVote() view.BootstrapProposal { return f.peers[f.self].vote }

// AgreedProposal returns the agreed bootstrap proposal. ok is false until every initial member has cast the same vote
// as this node.
func (f *Bootstrapper) AgreedProposal() (proposal view.BootstrapProposal, ok bool) {
	proposal = f.peers[f.self].vote
	if len(proposal.Founders) == 0 {
		return view.BootstrapProposal{}, false
	}
	for i := range f.peers {
		if !f.peers[i].vote.Equal(proposal) {
			return view.BootstrapProposal{}, false
		}
	}
	return proposal, true
}

// requestedShardCount returns the number of shards that the initial members request, or 1 if none specifies it.
func (f *Bootstrapper) requestedShardCount() int {
	count := 0
	for i := range f.peers {
		count = max(count, f.peers[i].shardCount)
	}
	return max(count, 1)
}

// JoinStatusMessage returns a status message for the operator if a peer belongs to a cluster that this node must join,
// and "" otherwise. The message explains any delay. It is based on a peer that can reach a majority of the Raft voters
// or, failing that, one that knows which voters are missing.
func (f *Bootstrapper) JoinStatusMessage() string {
	text, named := "", false
	for i := range len(f.peers) + len(f.outsideView) {
		p, address := (*peer)(nil), ""
		if i < len(f.peers) {
			p, address = &f.peers[i], f.view[i]
		} else {
			p = &f.outsideView[i-len(f.peers)]
			address = p.member.Address
		}
		if !p.formed {
			continue
		}
		joining := fmt.Sprintf("%s is joining the store that %s belongs to", f.view[f.self], address)
		switch {
		case p.hasQuorum:
			return joining
		case p.missingVoters != "":
			text, named = joining+"; that takes a majority of its voting members; missing: "+p.missingVoters, true
		case !named:
			text = fmt.Sprintf("%s; that takes a majority of its voting members, and %s does not know the voters yet", joining, address)
		}
	}
	return text
}

// NotServingReason returns the reason why this node cannot vote to form the cluster yet, such as a missing peer or
// mismatched settings. It returns "" if the node can vote.
func (f *Bootstrapper) NotServingReason() string {
	if joining := f.JoinStatusMessage(); joining != "" {
		return joining
	}
	own := &f.peers[f.self]
	var missing []string
	for i := range f.peers {
		p := &f.peers[i]
		switch {
		case p.mismatched.Address != "":
			return "Cluster cannot form: " + describeAddressMismatch(f.view[i], p.mismatched, own.member)
		case !p.known:
			missing = append(missing, f.view[i])
		case p.viewDiffers:
			return fmt.Sprintf("Cluster cannot form: VIEW of %s is %s, VIEW of %s is %s; start all nodes with the same VIEW",
				f.view[i], strings.Join(p.view, ","), f.view[f.self], strings.Join(own.view, ","))
		case p.shardCount != 0 && p.shardCount != f.requestedShardCount():
			return fmt.Sprintf("Cluster cannot form: SHARD_COUNT of %s is %d, another node has %d; start all nodes with the same SHARD_COUNT",
				f.view[i], p.shardCount, f.requestedShardCount())
		case f.AddressOf(p.member.Life) != p.member.Address:
			return fmt.Sprintf("Cluster cannot form: %s and %s were started from copies of one data directory; restart one of them in an empty directory",
				f.AddressOf(p.member.Life), p.member.Address)
		}
	}
	if len(missing) > 0 {
		return fmt.Sprintf("Cluster is forming: %d of %d nodes seen; missing %s", len(f.peers)-len(missing), len(f.peers), strings.Join(missing, ", "))
	}
	return ""
}

// MissingVotesMessage returns a message that names the peers whose votes are missing. It applies once NotServingReason
// returns "".
func (f *Bootstrapper) MissingVotesMessage() string {
	var missing []string
	for i := range f.peers {
		if !f.peers[i].vote.Equal(f.LastVote()) {
			missing = append(missing, f.view[i])
		}
	}
	return fmt.Sprintf("Cluster is forming: %d of %d nodes seen; waiting for the agreement of %s",
		len(f.peers), len(f.peers), strings.Join(missing, ", "))
}

// describeAddressMismatch returns an error message for the operator about the node other, which responded at address
// but reports a different address as its own.
func describeAddressMismatch(address string, other, self view.InitialMember) string {
	switch {
	case other.Life == self.Life:
		return fmt.Sprintf("VIEW lists this node as %s, but its SOCKET_ADDRESS is %s; use that address in VIEW", address, self.Address)
	case SameAddress(other.Address, self.Address):
		return fmt.Sprintf("the node at %s has the same SOCKET_ADDRESS as this node, %s; give each node its own", address, other.Address)
	default:
		return fmt.Sprintf("VIEW of %s lists %s, but that node's SOCKET_ADDRESS is %s; use that address in VIEW", self.Address, address, other.Address)
	}
}
