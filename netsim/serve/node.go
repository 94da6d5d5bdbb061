package serve

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// The errors of [Node.Call].
var (
	ErrInvalid     = errors.New("invalid request")                                // the machine has not seen the request
	ErrUnavailable = errors.New("the node is busy or has stopped")                // the machine has not seen the request
	ErrUnknown     = errors.New("no response; the request may have taken effect") // or may do so later
)

// flushTime limits how long a node that stops keeps sending its last messages.
const flushTime = time.Second

// Node is a running machine. Its methods are safe for concurrent use.
type Node[M any] struct {
	config  Config[M]
	clients *clientPool[M]
	inbox   chan received[M]
	network *network

	stop, abort         chan struct{}
	stopOnce, abortOnce sync.Once
	ended               chan struct{} // closed when the machine gets no more events
	done                chan struct{}
	err                 error // set before done is closed
	aborted             bool  // likewise
}

// Start opens the node's log, creates its machine with boot, and runs it until [Node.Shutdown].
func Start[M any, N netsim.Node[M]](config Config[M], boot func(netsim.Boot[M]) N) (_ *Node[M], err error) {
	defer func() {
		if err != nil && config.Listener != nil {
			config.Listener.Close()
		}
	}()
	if err := config.complete(); err != nil {
		return nil, err
	}
	if config.Listener == nil {
		if config.Listener, err = net.Listen("tcp", config.Peers[config.ID]); err != nil {
			return nil, fmt.Errorf("serve: %w", err)
		}
	}
	log, records, err := openLog(config.Dir, config.ID, config.Logger)
	if err != nil {
		return nil, err
	}
	n := &Node[M]{
		config: config, clients: newClientPool(&config), inbox: make(chan received[M]),
		stop: make(chan struct{}), abort: make(chan struct{}), ended: make(chan struct{}), done: make(chan struct{}),
	}
	n.network = &network{
		self: config.ID, addresses: config.Peers, maxBytes: config.MaxMessageBytes, logger: config.Logger, listener: config.Listener, deliver: n.deliver,
	}
	p := &process[M]{config: &n.config, log: log, network: n.network, inbox: n.inbox}
	if err := p.boot(records, rand.Uint64(), func(b netsim.Boot[M]) netsim.Node[M] { return boot(b) }); err != nil {
		return nil, errors.Join(err, log.disk.Close())
	}
	n.network.start()
	go func() {
		defer close(n.done)
		n.err = p.run(n.stop, n.abort)
		n.aborted = n.err == nil && !log.state.Ended
		close(n.ended)
		n.network.close(flushTime)
		n.err = errors.Join(n.err, log.disk.Close())
	}()
	return n, nil
}

// deliver passes a message to the machine or to a client.
func (n *Node[M]) deliver(ctx context.Context, e envelope) {
	switch m, err := n.config.Unmarshal(e.data); {
	case err != nil:
		n.network.warn("dropped a message that cannot be decoded", "from", nodeName(e.from), "error", err)
	case e.to != n.config.ID:
		n.clients.deliver(e.to, m)
	default:
		select {
		case n.inbox <- received[M]{e.from, m}:
		case <-n.ended:
		case <-ctx.Done():
		}
	}
}

// Call sends a client's request to the machine, and returns its response. An error wraps [ErrInvalid],
// [ErrUnavailable] or [ErrUnknown]. The request is never sent twice.
func (n *Node[M]) Call(ctx context.Context, sent M) (response M, err error) {
	c := n.clients.take()
	if c == nil {
		return response, ErrUnavailable
	}
	defer n.clients.release(c)
	request, err := n.config.Request(sent, c.id, c.requests)
	if err != nil {
		return response, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	own, err := n.clone(request) // the machine may modify it
	if err != nil {
		return response, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	ctx, cancel := context.WithTimeout(ctx, n.config.Timeout)
	defer cancel()
	responses := n.clients.await(c, request)
	select {
	case n.inbox <- received[M]{c.id, own}:
		c.requests++
	case <-n.ended:
		return response, ErrUnavailable
	case <-ctx.Done():
		return response, ErrUnavailable
	}
	select {
	case response = <-responses:
		return response, nil
	case <-ctx.Done():
	case <-n.done:
	}
	select {
	case response = <-responses:
		return response, nil
	default:
		return response, ErrUnknown
	}
}

func (n *Node[M]) clone(m M) (M, error) {
	data, err := n.config.Marshal(m)
	if err == nil && len(data) > n.config.MaxMessageBytes {
		err = fmt.Errorf("its encoding has %d bytes, and the limit is %d", len(data), n.config.MaxMessageBytes)
	}
	if err != nil {
		return m, err
	}
	return n.config.Unmarshal(data)
}

// Done returns a channel that is closed when the node has stopped, after Shutdown or because its disk has failed.
// Shutdown then returns the error.
func (n *Node[M]) Done() <-chan struct{} { return n.done }

// Shutdown stops the node gracefully. A machine that implements netsim.Stopper runs until it exits. Its records are then
// synced, and its last messages sent. If ctx ends first, the machine is stopped as in a crash, and the error wraps that
// of ctx.
func (n *Node[M]) Shutdown(ctx context.Context) error {
	n.stopOnce.Do(func() { close(n.stop) })
	defer context.AfterFunc(ctx, func() { n.abortOnce.Do(func() { close(n.abort) }) })()
	if <-n.done; n.aborted && ctx.Err() != nil {
		return errors.Join(fmt.Errorf("serve: the machine did not exit in time: %w", ctx.Err()), n.err)
	}
	return n.err
}
