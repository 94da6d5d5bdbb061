package core

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core/forming"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// seekCluster starts looking for a cluster to join or to bootstrap.
func (m *Machine) seekCluster(pledged view.BootstrapProposal) {
	m.stage, m.bootstrapper = seeking, forming.New(m.identity, m.config.View, m.config.ShardCount, pledged)
}

// notServing returns the status and reason with which this node rejects all requests, or zero if it is serving.
func (m *Machine) notServing() (Status, string) {
	switch {
	case m.stage.refuses():
		return wire.StatusRefused, m.refusal
	case m.stopRequested:
		return wire.StatusForming, reasonStopping
	case m.configuration != nil:
		if elsewhere := m.discovery.wrongCluster(); elsewhere != "" {
			return wire.StatusRefused, elsewhere
		}
		return 0, ""
	case m.readOnly:
		return wire.StatusForming, m.describeFull(m.self) + ": it takes part when there is room"
	case m.stage == starting:
		return wire.StatusForming, "Cluster is forming: this node is starting"
	}
	if reason := m.bootstrapper.NotServingReason(); reason != "" {
		return wire.StatusForming, reason
	}
	return wire.StatusForming, m.bootstrapper.Waiting()
}

// sendHellos sends Hello to the other initial members, and repeats the bootstrap vote if there is one. It logs the
// reason for not serving whenever that changes.
func (m *Machine) sendHellos() {
	for i, address := range m.bootstrapper.Peers() {
		if address != m.identity.Address {
			// Wait for the incarnation's record. Otherwise peers could vote for an incarnation that a crash then
			// erases.
			m.sendTo(address, 0, m.bornAt, m.bootstrapper.Ask(i, m.random.Uint64()|1))
		}
	}
	outside := append(slices.Clone(m.discovery.joinTargets), m.discovery.callers...)
	slices.Sort(outside)
	for _, address := range slices.Compact(outside) {
		if !slices.Contains(m.bootstrapper.Peers(), address) {
			m.sendTo(address, 0, m.bornAt, m.discovery.greeting())
		}
	}
	m.voteBootstrap()
	if status, reason := m.notServing(); reason != m.logged {
		m.logged = reason
		if status != 0 {
			m.log("%s", reason)
		}
	}
}

// voteBootstrap chooses, persists and sends this node's bootstrap vote. It bootstraps the cluster if all votes agree.
func (m *Machine) voteBootstrap() {
	if m.stage == deleted {
		return
	}
	proposal, fresh, replaced, ok := m.bootstrapper.Vote()
	if !ok {
		return
	}
	if replaced {
		m.probe(ProbeFormLifeChanged)
	}
	if fresh {
		m.record(recordBootstrapVote, nil, view.AppendBootstrapProposal(nil, proposal))
	}
	body := &wire.BootstrapVote{Founding: proposal}
	for _, f := range proposal.Founders {
		if f.Address != m.identity.Address {
			m.sendTo(f.Address, f.Life, m.latest(), body)
		}
	}
	if formed, ok := m.bootstrapper.Formed(); ok {
		m.bootstrap(formed)
	}
}

func (m *Machine) answerHello(from view.IncarnationID, h *wire.Hello) {
	w := forming.Answer(h, m.identity, m.config.View, m.config.ShardCount)
	message := &wire.Message{From: m.identity.Life, To: from, Body: w}
	if m.configuration != nil {
		message.Cluster, message.Epoch = m.configuration.Cluster, m.configuration.Epoch
		w.Formed, w.Store = true, m.encoded
		if len(m.raft.Status().Voters) > 0 {
			w.Decides, w.Missing = m.raft.majority()
		}
	}
	m.out.Sends = append(m.out.Sends, Send{To: h.Address, After: max(m.bornAt, m.latest()), Message: message})
	m.discovery.noteCaller(h.Address)
}

func (m *Machine) receiveWelcome(message *wire.Message, w *wire.Welcome) {
	switch {
	case message.To != m.identity.Life:
	case !m.stage.searches():
		m.receiveGreeting(message, w)
	case w.Challenge == m.discovery.challenge && slices.Contains(m.discovery.callers, w.Address):
		m.receiveCallerWelcome(message, w)
	case w.Challenge == m.discovery.challenge && slices.Contains(m.discovery.joinTargets, w.Address):
		if w.Formed {
			m.learnOfCluster(message, w)
		}
	case !m.bootstrapper.Welcomed(message.From, w):
	case w.Formed:
		m.learnOfCluster(message, w)
	default:
		m.voteBootstrap()
	}
}

func (m *Machine) receiveBootstrapVote(message *wire.Message, p *wire.BootstrapVote) {
	if !m.stage.searches() || message.To != m.identity.Life {
		return // already bootstrapped; the sender learns that from the response to its next Hello
	}
	m.bootstrapper.ReceiveVote(message.From, p.Founding)
	if formed, ok := m.bootstrapper.Formed(); ok {
		m.bootstrap(formed)
	}
}

// bootstrapFromForward bootstraps the cluster that message names, if this node has voted for it. The sender can know
// that cluster id only if it has the votes of all initial members. A process that restored its vote from disk waits
// for a configuration instead, because the disk may have lost its membership; see enter.
func (m *Machine) bootstrapFromForward(message *wire.Message) {
	proposal := m.bootstrapper.LastVote()
	if m.readOnly || message.To != m.identity.Life || len(proposal.Founders) == 0 || len(m.restoredVote.Founders) > 0 {
		return
	}
	if view.InitialConfiguration(proposal).Cluster == message.Cluster {
		m.bootstrap(proposal)
	}
}

// bootstrap makes this node an initial member of the cluster.
func (m *Machine) bootstrap(proposal view.BootstrapProposal) {
	m.adopt(view.InitialConfiguration(proposal))
	m.raft.begin(proposal.Founders)
	m.log("cluster %016x bootstrapped with %s and %s; this node serves shard %v",
		uint64(m.configuration.Cluster), pluralize(len(m.configuration.Members), "node"), pluralize(len(m.configuration.Shards), "shard"), m.home.ID)
	m.nextHeartbeat = m.mono
	m.sendHeartbeats()
}

// pluralize formats a count with a noun, such as "1 node" or "2 nodes".
func pluralize(n int, thing string) string {
	if n != 1 {
		thing += "s"
	}
	return fmt.Sprintf("%d %s", n, thing)
}
