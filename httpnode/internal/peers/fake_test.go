package peers

import (
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/core/wire"
)

const testAddress = "127.0.0.1:8081"

func heartbeat(epoch uint64) *wire.Message {
	return &wire.Message{Epoch: epoch, From: 1, To: 2, Body: &wire.Heartbeat{}}
}

func newTransport(self string, logger *slog.Logger) *Transport {
	return NewTransport(self, logger, nil, nil)
}

func (t *Transport) send(to string, message *wire.Message) {
	t.Queue(to, message)
	t.Flush()
}

// node is a transport and a receiver, with a callback in place of the state machine.
type node struct {
	transport *Transport
	receiver  *Receiver
}

func fakeNode(t *testing.T, step func(*wire.Message)) *node {
	n := &node{transport: newTransport(testAddress, slog.New(slog.DiscardHandler))}
	t.Cleanup(func() { n.transport.Close(time.Second) })
	n.receiver = NewReceiver(n.transport, func(messages []*wire.Message) error {
		for _, message := range messages {
			step(message)
		}
		return nil
	})
	return n
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := n.receiver.Receive(w, r); err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// epochsOf returns a callback that sends the epoch of each message to received.
func epochsOf(received chan<- uint64) func(*wire.Message) {
	return func(message *wire.Message) { received <- message.Epoch }
}

func ignore(*wire.Message) {}

// fail writes an error response in the format that a node uses.
func fail(w http.ResponseWriter, status int, reason string) {
	http.Error(w, fmt.Sprintf(`{"error":%q}`, reason), status)
}

// send sends a body as soon as the link is ready, as Transport.sendBatch does.
func (l *peerLink) send(body []byte, messages int, timeout time.Duration) error {
	if err := l.prepareToSend(timeout); err != nil {
		return err
	}
	return l.sendBody(messages, timeout, body)
}
