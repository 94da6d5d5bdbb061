package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/internal/loader"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
)

// peerLoads holds the pulls or checksums of other members whose responses need cold values. Such a request is handled
// again when they are resident, as if the network had delayed it.
type peerLoads struct {
	node     *replicaState
	requests []*peerLoad
}

// peerRequestID is the same for all copies of a request.
type peerRequestID struct {
	sender view.IncarnationID
	number uint64
	cursor uint64
}

type peerLoad struct {
	id         peerRequestID
	wait       *loader.Wait
	repeatedAt time.Duration // when the last copy was handled
}

// peerRetry handles a request of the member from again. If failed is set, no replica could supply the value of key.
type peerRetry func(from int, key string, failed bool)

// awaitsValues reports whether one of the versions in the response to a request is cold. If so, the caller must discard
// the response, and retry runs later. A repeated request shares the wait of its earlier copy.
func (p *peerLoads) awaitsValues(id peerRequestID, versions []store.Version, retry peerRetry) bool {
	node := p.node
	p.remove(func(r *peerLoad) bool { return r.id != id && node.mono-r.repeatedAt > node.config.DependencyWait }) // abandoned
	isSame := func(r *peerLoad) bool { return r.id == id }
	node.needValues(versions)
	if !node.values.Lacks() {
		p.remove(isSame)
		return false
	}
	at := slices.IndexFunc(p.requests, isSame)
	if at < 0 {
		at = len(p.requests)
		p.requests = append(p.requests, &peerLoad{id: id})
	}
	r := p.requests[at]
	r.repeatedAt = node.mono
	if r.wait.IsLoading() {
		node.values.Discard()
		return true
	}
	r.wait = node.values.Await(r.wait, loader.Scan, func() { p.resume(r, retry) })
	return true
}

func (p *peerLoads) resume(r *peerLoad, retry peerRetry) {
	c := p.node.configuration
	if c != nil && !p.node.stage.hasEnded() && c.MemberOf(r.id.sender) >= 0 {
		key, failed := r.wait.Unreadable()
		retry(c.MemberOf(r.id.sender), key, failed)
	}
	if !r.wait.IsLoading() {
		p.remove(func(other *peerLoad) bool { return other == r })
	}
}

// remove drops the requests that match, and unpins their values.
func (p *peerLoads) remove(matches func(*peerLoad) bool) {
	p.requests = slices.DeleteFunc(p.requests, func(r *peerLoad) bool {
		if !matches(r) {
			return false
		}
		p.node.values.Release(r.wait)
		return true
	})
}
