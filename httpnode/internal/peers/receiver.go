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
	"github.com/sequitur-kv/sequitur/httpnode/internal/budget"
)

// Receiver reads the requests that peers send and feeds their messages to the machine.
type Receiver struct {
	Frames budget.Budget // memory budget for frames being read

	// Unknown counts the messages that were skipped because their kind is unknown. Nodes of a newer release may send
	// such messages.
	Unknown atomic.Uint64

	feed      func([]*wire.Message) error
	transport *Transport
	timeout   time.Duration // time limit for one request
	clones    cloneDetector

	mu     sync.Mutex
	warned map[string]struct{} // senders whose protocol version was logged
}

// Limits on incoming requests, which anyone who can reach the port may send.
const (
	MaxFrames   = 256 << 20        // default byte limit for all frames being read
	peerTimeout = 10 * time.Second // time limit for one request; a healthy peer needs far less
)

// NewReceiver returns a receiver for the node that owns transport. The receiver passes messages to feed, and flushes
// the transport after each call.
func NewReceiver(transport *Transport, feed func([]*wire.Message) error) *Receiver {
	return &Receiver{Frames: budget.Budget{Limit: MaxFrames}, feed: feed, transport: transport, timeout: peerTimeout}
}

// maxFeedBatch is the maximum number of peer messages passed to the state machine in one call. It is limited because
// client requests are blocked during the call.
const maxFeedBatch = 64

// maxWarnedPeers limits how many peer addresses the Receiver remembers in order to warn only once per peer about a
// protocol version mismatch.
const maxWarnedPeers = 1024

// Receive feeds the messages of a request to the machine as they arrive, until the body ends. The caller writes the
// response, which is 204 if there is no error. The error is ErrClone, which needs the status 409, ErrBusy, an error
// from feed, or the reason why a message is malformed or its sender is outdated.
func (rc *Receiver) Receive(w http.ResponseWriter, r *http.Request) error {
	// If w does not support deadlines, the server's own timeout still applies.
	connection := http.NewResponseController(w)
	_ = connection.SetReadDeadline(time.Now().Add(rc.timeout))
	// On shutdown, do not wait for the request to end.
	defer context.AfterFunc(r.Context(), func() { _ = connection.SetReadDeadline(time.Unix(1, 0)) })()
	in := frameReaderPool.Get().(*frameReader)
	in.reader.Reset(r.Body)
	defer func() {
		in.releaseMemory(&rc.Frames)
		in.reader.Reset(nil)
		frameReaderPool.Put(in)
	}()
	w.Header().Set(ReleaseHeader, release.Current.String())
	w.Header().Set(ProcessHeader, string(rc.transport.ownProcess()))
	if rc.respondToCloneQuery(r) {
		return nil
	}
	err := rc.checkSender(r)
	if err == nil {
		err = rc.readMessages(in, r.Header.Get(FromHeader), release.Parse(r.Header.Get(ReleaseHeader)))
	}
	if isTimeout(err) { // the peer may only have been paused, so abort instead of rejecting it
		panic(http.ErrAbortHandler)
	}
	if err != nil {
		w.Header().Set("Connection", "close") // otherwise the response would wait for the end of the body
		rc.logRejectedRequest(r, err)
	}
	return err
}

// readMessages decodes the messages in a request body and passes them to the state machine as they arrive. It stops at
// the first malformed message, and skips messages of unknown kinds.
func (rc *Receiver) readMessages(in *frameReader, from string, peerVersion release.Number) error {
	var messages []*wire.Message
	isHeard := false
	for size := 0; ; {
		if !in.hasBufferedFrame() || len(messages) == maxFeedBatch || size > maxBodyBytes {
			if len(messages) > 0 {
				rc.transport.RecordMessageFrom(from, peerVersion) // before feeding, because the machine may respond
				if from != "" && rc.transport.isOutdated(peerVersion) {
					return &outdatedError{runs: peerVersion, needs: rc.transport.oldestAccepted()}
				}
			}
			if err := rc.deliverAndFlush(messages); err != nil {
				return err
			}
			if len(messages) > 0 && !isHeard {
				isHeard = true
				rc.transport.markHeard(from)
			}
			messages = messages[:0]
			size = 0
			in.releaseMemory(&rc.Frames)
		}
		// A frame that exceeds the budget takes all of it. Rejecting it permanently would block the shard's log.
		frame, err := in.readFrame(func(n int64) bool { return rc.Frames.TryAcquire(&in.held, min(n, rc.Frames.Limit)) })
		if errors.Is(err, io.EOF) {
			return nil // earlier messages were fed above, since no frame was ready
		}
		var message *wire.Message
		if err == nil {
			message, err = in.decode(frame)
		}
		if errors.Is(err, wire.ErrUnknownKind) {
			rc.Unknown.Add(1)
			continue
		}
		if err != nil {
			return cmp.Or(rc.deliverAndFlush(messages), err)
		}
		messages = append(messages, message)
		size += len(frame)
		if _, ok := message.Body.(*wire.Pull); ok { // small, but its response may be as large as a body
			size += maxBodyBytes
		}
	}
}

// deliverAndFlush passes messages to the state machine, and then sends the messages that it has queued in response.
func (rc *Receiver) deliverAndFlush(messages []*wire.Message) error {
	defer rc.transport.FlushDirectly()
	return rc.feed(messages)
}

// logRejectedRequest logs a rejected request. A protocol version mismatch or an outdated release is a warning, once per
// peer and release; other errors are debug messages.
func (rc *Receiver) logRejectedRequest(r *http.Request, err error) {
	from, logger := r.Header.Get(FromHeader), rc.transport.logger
	if version := (*wire.VersionError)(nil); !errors.As(err, &version) && !errors.As(err, new(*outdatedError)) {
		logger.Debug("rejected messages from a peer", "peer", from, "remote", r.RemoteAddr, "error", err)
	} else if rc.isFirstWarningForPeer(from + " " + r.Header.Get(ReleaseHeader)) {
		logger.Warn(strings.TrimPrefix(err.Error(), "wire: "), "peer", from, "remote", r.RemoteAddr)
	}
}

func (rc *Receiver) isFirstWarningForPeer(from string) bool {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	_, known := rc.warned[from]
	if known || len(rc.warned) >= maxWarnedPeers {
		return false
	}
	if rc.warned == nil {
		rc.warned = make(map[string]struct{})
	}
	rc.warned[from] = struct{}{}
	return true
}
