package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// peer is what is known of another member.
type peer struct {
	epoch        uint64        // of the newest configuration that it is known to have
	nextConfigAt time.Duration // when it may be handed a configuration again
	transferred  shard.Set     // slots that it gave all it has of, in this epoch

	// The least release that its messages have shown: holdings take 0.2.0, and notices 0.3.0. A peer
	// that does not understand holdings is at 0.1.0, also if it was further before. Zero: not known.
	release        release.Number
	releaseAsked   time.Duration // when it was last asked for that; 0: never
	releaseDoubted time.Duration // and since when

	// From its heartbeats.
	have, lastHave causal.Coverage // durable; as of the last one, and of the one before
	copied, toCopy uint64          // keys, by full copies since the last reshard began
	full           bool            // its disk is full: it would not take a write
	heard          bool            // it has told what follows
	restores       bool            // it has keys from a backup that are not in the store yet

	// From its notices.
	latest            wire.Stamp    // of the last one
	latestWall        uint64        // and the wall clock that it showed
	final             wire.Stamp    // of the last one of a process that has stopped, once another one has followed
	followedAt        wire.Stamp    // when that other one was heard, by the clock of this node
	stopping          bool          // its process is about to end: it takes nothing more
	stopsAt           time.Duration // when it was heard to stop
	unverified        bool          // it was heard again after it had stopped, and has sent no notice since
	ackedStop         bool          // it knows that this node stops, and waits for no answer
	knowsUs           bool          // it has had a notice of this process
	clockKnown        bool          // it has told what follows
	clock             int64         // its wall clock, as what is to be added to the monotonic clock here, in milliseconds
	stamp             wire.Stamp    // the same of its stamps
	timeRequests      int           // answers to it that asked for the time, in the interval that ends then
	timeRequestsUntil time.Duration
	timed             wire.Stamp    // of the notice that told its clocks
	nextResync        time.Duration // when a notice that looks old may be answered again

	// From its holdings.
	report            *wire.Holdings // the last ones of this epoch; nil: none
	stale             bool           // they are from before a pause of this node
	reportAt          time.Duration  // when it last told them, and so which release it runs; 0: never
	ready             bool           // it makes no writes under old times any more
	reportRequestedAt time.Duration  // when it was last asked for them
	reportPending     bool           // and has not answered since

	// Of its pulls that were withheld.
	withheldFor   hlc.Time      // the watermark that it was told last
	withheldUntil time.Duration // when it may be told that one again
}

// holds tells whether the peer has said that a write is durable there.
func (p *peer) holds(slot shard.Slot, dot causal.Dot) bool {
	return p.have.At(slot).Covers(dot) || p.report != nil && p.report.Have.At(slot).Covers(dot)
}

// coverage is all that the peer has said that it holds. A slot may be in two of its parts.
func (p *peer) coverage() causal.Coverage {
	if p.report == nil {
		return p.have
	}
	return slices.Concat(p.have, p.report.Have)
}

// hasFreshReport tells whether the holdings are of this epoch, and from after the last pause of this node.
func (p *peer) hasFreshReport() bool { return p.report != nil && !p.stale }

func (p *peer) hasWatermark(t hlc.Time) bool {
	return p.report != nil && p.report.Watermark.Clock >= t
}

func (p *peer) reportedWithin(now, d time.Duration) bool {
	return p.reportAt != 0 && now-p.reportAt < d
}

func (p *peer) requestedWithin(now, d time.Duration) bool {
	return p.reportRequestedAt != 0 && now-p.reportRequestedAt < d
}

// mayRestore tells whether the peer has keys from a backup that are not in the store yet, or is up and has not said.
func (p *peer) mayRestore(up bool) bool { return p.restores || !p.heard && up }

// stampAt is a time of this node by the clock of the peer; zero if that clock is not known.
func (p *peer) stampAt(now time.Duration) wire.Stamp {
	if !p.clockKnown {
		return 0
	}
	return wire.StampAt(uint64(p.stamp + wire.Stamp(now.Milliseconds())))
}

// isOfStoppedProcess tells whether a notice is a late one of the process before the one that runs. A very
// old notice looks like that of a new process, too. So a stop counts again if it was announced after that.
func (p *peer) isOfStoppedProcess(n *wire.Notice, now wire.Stamp) bool {
	sentSince := n.Sent != 0 && n.Sent.Since(p.followedAt) > 0 && now.Since(n.Sent) >= -pauseThreshold.Milliseconds()
	return n.Stopping && p.final != 0 && !skewed(p.final.Since(n.Stamp), 0) && !sentSince
}

// isOfAnotherProcess tells whether a notice is not of the process that has sent the last one.
func (p *peer) isOfAnotherProcess(n *wire.Notice) bool {
	return p.latest != 0 && skewed(p.latest.Since(n.Stamp), 0)
}

// mayRequestTime tells whether an answer may ask for the time, too. Where messages take long no answer says what time it is, and without a
// bound two nodes would ask each other as fast as they can, once more for each message that was held back.
func (p *peer) mayRequestTime(now, interval time.Duration) bool {
	const most = 8 // in an interval
	if now >= p.timeRequestsUntil {
		p.timeRequestsUntil, p.timeRequests = now+interval, 0
	}
	p.timeRequests++
	return p.timeRequests <= most
}

// mayResyncClock tells whether a notice that looks old is answered with a question, once in an interval.
// The notice may only rest on a wrong estimate of this node's clock. If each side has one, neither takes
// a notice of the other again. An answer gives the time back exactly, and so corrects the estimate.
func (p *peer) mayResyncClock(now, interval time.Duration) bool {
	if !p.clockKnown || now < p.nextResync {
		return false
	}
	p.nextResync = now + interval
	return true
}

func (p *peer) applyHeartbeat(b *wire.Heartbeat) {
	p.lastHave, p.have, p.copied, p.toCopy = p.have, b.Have, b.Copied, b.ToCopy
	if !b.Full {
		p.heard, p.restores = true, b.Restoring
	}
}

// applyReport leaves them stale until this node is awake: the message may have waited here during the pause.
func (p *peer) applyReport(report *wire.Holdings, now time.Duration, awake bool) {
	p.report, p.ready, p.stale = report, p.ready || report.Ready, p.stale && !awake
	p.reportAt, p.release, p.reportPending = now, max(p.release, release.V020), false
}

// applyNotice notes whether the peer stops; false: a later notice has overtaken this one.
func (p *peer) applyNotice(n *wire.Notice, now wire.Stamp) bool {
	older := p.latest.Since(n.Stamp)
	if p.latest != 0 && older > 0 && !skewed(older, 0) {
		return false
	}
	if p.stopping && !n.Stopping && skewed(older, 0) {
		p.final, p.followedAt = p.latest, now
	} else if n.Stopping && !skewed(p.final.Since(n.Stamp), 0) {
		p.final = 0 // no other process has followed
	}
	p.stopping = n.Stopping || older == 0 && p.stopping
	p.release, p.latest, p.latestWall, p.unverified = release.V030, n.Stamp, n.Wall, false
	return true
}

// applyClock notes the clocks of the peer, from a notice that was not long under way.
func (p *peer) applyClock(n *wire.Notice, now time.Duration) {
	if p.clockKnown && n.Stamp == p.timed {
		return // a copy of that notice, which was longer under way
	}
	p.clockKnown, p.timed = true, n.Stamp
	p.clock = int64(min(n.Wall, 1<<48)) - now.Milliseconds()
	p.stamp = n.Stamp - wire.Stamp(now.Milliseconds())
}

// sibling is a member that holds some of the same slots.
type sibling struct {
	member int
	slots  shard.Set // in common
	serves shard.Set // of them, those that it serves
}
