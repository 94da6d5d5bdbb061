package peers

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/budget"
)

// Receiver takes what the transports of peers deliver.
type Receiver struct {
	Frames budget.Budget // for the frames that are being read

	// Unknown counts the messages of later releases that were passed over.
	Unknown atomic.Uint64

	feed      func([]*wire.Message) error
	transport *Transport
	timeout   time.Duration // for one request

	mu     sync.Mutex
	warned map[string]struct{} // senders whose version was complained about
}

// Limits of what comes over the wire. Anybody who reaches the port can send it.
const (
	MaxFrames   = 256 << 20        // bytes of all frames that are being read, unless Frames says less
	peerTimeout = 10 * time.Second // for one request, which a sender that runs ends much sooner
)

// NewReceiver makes the receiver of the node that sends by a transport. feed gives messages to the machine;
// the receiver flushes the transport after it.
func NewReceiver(transport *Transport, feed func([]*wire.Message) error) *Receiver {
	return &Receiver{Frames: budget.Budget{Limit: MaxFrames}, feed: feed, transport: transport, timeout: peerTimeout}
}

// maxFeedBatch bounds how many messages are fed in one go: clients wait meanwhile.
const maxFeedBatch = 64

// maxWarned bounds how many senders of other versions are told apart.
const maxWarned = 1024

// Receive feeds the messages of a request as they come; its body may have no end yet. The caller
// writes the answer: 204 if there is no error. Errors: ErrBusy, the error of feed, or why a message
// is malformed.
func (v *Receiver) Receive(w http.ResponseWriter, r *http.Request) error {
	// What is no connection of a server cannot be told; the timeout of the whole server is left.
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Now().Add(v.timeout))
	// A node that stops waits for no end of a request.
	defer context.AfterFunc(r.Context(), func() { _ = connection.SetReadDeadline(time.Unix(1, 0)) })()
	in := frameReaderPool.Get().(*frameReader)
	in.reader.Reset(r.Body)
	defer func() {
		in.release(&v.Frames)
		in.reader.Reset(nil)
		frameReaderPool.Put(in)
	}()
	w.Header().Set(ReleaseHeader, release.Current.String())
	err := v.readMessages(in, r.Header.Get(FromHeader), release.Parse(r.Header.Get(ReleaseHeader)))
	if isTimeout(err) { // there is nothing to say to a sender that was paused
		panic(http.ErrAbortHandler)
	}
	if err != nil {
		w.Header().Set("Connection", "close") // else the answer would wait for the end of the body
		v.log(r, err)
	}
	return err
}

// readMessages feeds every message of a body up to the first one that is malformed, as they come. It passes
// over those of an unknown kind.
func (v *Receiver) readMessages(in *frameReader, from string, peerVersion release.Number) error {
	var messages []*wire.Message
	for size := 0; ; {
		if !in.ready() || len(messages) == maxFeedBatch || size > batchBytes {
			if len(messages) > 0 {
				v.transport.Heard(from, peerVersion) // first: the machine may have an answer
			}
			if err := v.feedAndFlush(messages); err != nil {
				return err
			}
			messages, size = messages[:0], 0
			in.release(&v.Frames)
		}
		frame, err := in.next(func(n int64) bool { return v.Frames.Take(&in.held, n) })
		if errors.Is(err, io.EOF) {
			return nil // what came before was fed: nothing was ready
		}
		var message *wire.Message
		if err == nil {
			message, err = wire.Decode(frame)
		}
		if errors.Is(err, wire.ErrUnknownKind) {
			v.Unknown.Add(1)
			continue
		}
		if err != nil {
			return cmp.Or(v.feedAndFlush(messages), err)
		}
		messages = append(messages, message)
		size += len(frame)
	}
}

// feedAndFlush feeds messages, and sends what the machine has to say to them.
func (v *Receiver) feedAndFlush(messages []*wire.Message) error {
	defer v.transport.FlushDirectly()
	return v.feed(messages)
}

// log tells the operator of a peer of another version, once for each peer.
func (v *Receiver) log(r *http.Request, err error) {
	from, logger := r.Header.Get(FromHeader), v.transport.logger
	if version := (*wire.VersionError)(nil); !errors.As(err, &version) {
		logger.Debug("messages of a peer are refused", "peer", from, "remote", r.RemoteAddr, "error", err)
	} else if v.shouldWarn(from) {
		logger.Warn(strings.TrimPrefix(err.Error(), "wire: "), "peer", from, "remote", r.RemoteAddr)
	}
}

func (v *Receiver) shouldWarn(from string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	_, known := v.warned[from]
	if known || len(v.warned) >= maxWarned {
		return false
	}
	if v.warned == nil {
		v.warned = make(map[string]struct{})
	}
	v.warned[from] = struct{}{}
	return true
}
