package client

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"time"
)

// Between rounds in which nobody could answer.
const (
	firstPause = 50 * time.Millisecond
	lastPause  = time.Second
)

// call has a request answered by the best node, or by the next ones. A write is with one node at a time, and goes on to another one
// only if it was not made, has an id, or may be made twice. A read asks another node also while it waits.
func (s *Store) call(ctx context.Context, r *request) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel() // the other nodes of a read
	if why := s.nodes.wrong(); why != "" {
		return nil, &Error{Code: Invalid, Key: r.key, Reason: why}
	}
	if err := ctx.Err(); err != nil {
		return nil, &Error{Code: Unavailable, Key: r.key, Reason: "the call was over before it began: " + err.Error(), Cause: err}
	}
	c := &calling{
		store: s, request: r, session: s.sessionOf(ctx), patience: s.nodes.patience(), pause: firstPause,
		ended: make(chan outcome), over: make(chan struct{}), once: s.newOnce(r),
	}
	c.session.enter(s, r.scope)
	defer c.session.leave(ctx)
	defer close(c.over)
	c.begin()
	for {
		if why := c.hopeless(ctx); why != "" {
			return nil, c.unknown(ctx, why)
		}
		c.next(ctx)
		if answer, done, err := c.wait(ctx); done {
			return answer, err
		}
	}
}

func (s *Store) sessionOf(ctx context.Context) *session {
	if own, ok := ctx.Value(sessionKey{}).(*session); ok {
		return own
	}
	return s.own
}

// calling is a request on its way to an answer.
type calling struct {
	once
	store    *Store
	request  *request
	session  *session
	seen     []string // what the request is sent with
	blind    bool     // that is nothing: the store cannot read some of it, and is not known well enough to say which
	nodes    []*node  // to ask, in this round
	asked    int      // of these
	flying   []*node  // whose answers are still to come, in the order in which they were asked
	ended    chan outcome
	over     chan struct{} // closed when nobody waits any more
	patience time.Duration // before a read asks one more node
	pause    time.Duration // before the next round
	last     *Error
}

// begin begins a round.
func (c *calling) begin() {
	c.store.keepLooking()
	c.beginRound()
	c.nodes, c.asked, c.seen = c.store.nodes.order(c.request.slot), 0, nil
	if !c.blind {
		c.seen = c.store.brand.of(c.session.seen())
	}
}

// next asks one more node, if there is one.
func (c *calling) next(ctx context.Context) {
	if c.asked == len(c.nodes) {
		return
	}
	n, r, seen, how, limit := c.nodes[c.asked], c.request, c.seen, c.plan(), c.limit
	c.asked++
	c.flying = append(c.flying, n)
	go func() {
		ctx := ctx
		if !limit.IsZero() {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, limit)
			defer cancel()
		}
		o := c.store.try(ctx, n, r, seen, how)
		o.seen = seen
		select {
		case c.ended <- o:
		case <-c.over:
		}
	}()
}

// wait waits until there is an answer, or another node has to be asked.
func (c *calling) wait(ctx context.Context) (a *answer, done bool, err error) {
	var timer <-chan time.Time
	switch {
	case len(c.flying) == 0:
		timer = time.After(c.pause)
	case !c.request.writes() && c.asked < len(c.nodes):
		timer = time.After(c.patience)
	case len(c.nodes) == 1 && c.request.key != "" && !c.request.writes(): // a balancer may choose another node
		timer = time.After(lastPause << (len(c.flying) - 1))
	}
	var over <-chan struct{}
	if len(c.flying) == 0 || !c.request.writes() { // what has become of a write, its node or its connection says
		over = ctx.Done()
	}
	select {
	case o := <-c.ended:
		i := slices.Index(c.flying, o.node)
		if o.err == nil {
			c.tooSlow(c.flying[:i])
		}
		c.flying = slices.Delete(c.flying, i, i+1)
		return c.judge(ctx, &o)
	case <-timer:
		if len(c.flying) == 0 {
			c.pause = min(2*c.pause, lastPause)
		}
		if len(c.flying) == 0 || c.asked == len(c.nodes) {
			c.begin()
		}
		c.patience *= 2
		return nil, false, nil
	case <-over:
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			c.tooSlow(c.flying)
		}
		return nil, true, c.outOfTime(ctx)
	}
}

// tooSlow has other nodes asked first than those that have kept a read waiting.
func (c *calling) tooSlow(nodes []*node) {
	for _, n := range nodes {
		c.store.nodes.failed(n, true)
	}
}

// judge decides whether an outcome is the answer.
func (c *calling) judge(ctx context.Context, o *outcome) (a *answer, done bool, err error) {
	withheld := false // the request lacked tokens of this store
	if o.answer != nil && o.answer.Token != "" {
		c.store.brand.learn(o.answer.Token)
		withheld = c.blind && slices.ContainsFunc(c.store.brand.of(c.session.seen()), func(token string) bool { return token != o.answer.Token })
		c.session.replace(o.seen, o.answer.Token)
	}
	if o.err == nil {
		if withheld && !c.request.writes() {
			c.blind = false // now it is known what to send
			c.begin()
			return nil, false, nil
		}
		return o.answer, true, nil
	}
	if !c.doubt { // a write that may have been made stays one
		c.last = o.err
	}
	if c.dropsID(ctx, o) {
		c.asked--
		return nil, false, nil
	}
	if (o.err.Code == Unavailable || o.err.Code == Unknown) && !errors.Is(ctx.Err(), context.Canceled) {
		c.store.nodes.failed(o.node, o.isSilence())
	}
	switch o.err.Code {
	case dropMetadata:
		if c.store.brand.forget() { // it was replaced, or its token was changed on its way: a session begins anew
			c.session.replace(o.seen)
		}
		c.blind = true
		c.begin()
		return nil, false, nil
	case Unavailable:
	case Unknown:
		if c.request.writes() && !c.repeats(ctx, o) {
			return nil, true, c.unknown(ctx, "")
		}
	case notFound, conflict: // of something else than a key
		o.err.Code = Invalid
		return c.fail(ctx, o)
	default:
		return c.fail(ctx, o)
	}
	if distrusted := new(tls.CertificateVerificationError); errors.As(o.err.Cause, &distrusted) && c.asked == len(c.nodes) && len(c.flying) == 0 {
		return c.fail(ctx, o) // of the last node, too: waiting does not help
	}
	if c.request.writes() && ctx.Err() != nil {
		return nil, true, c.outOfTime(ctx)
	}
	return nil, false, nil
}

// fail ends a call with a failure. The answer says what a key has whose condition is not met.
func (c *calling) fail(ctx context.Context, o *outcome) (a *answer, done bool, err error) {
	if !c.decides(o) {
		return nil, true, c.unknown(ctx, "its repetition was refused: "+o.err.Reason)
	}
	return o.answer, true, o.err
}

// isSilence tells of a failure whether the node has said nothing: at most a proxy has.
func (o *outcome) isSilence() bool { return o.answer == nil || o.answer.Reason == "" }

// outOfTime says why there is no answer.
func (c *calling) outOfTime(ctx context.Context) error {
	err := Error{Code: Unavailable, Key: c.request.key, Reason: "no node has answered in time; if others are, what the session has seen may be with a node that is away"}
	if c.last != nil {
		err = *c.last
	}
	err.Cause = ctx.Err()
	return &err
}
