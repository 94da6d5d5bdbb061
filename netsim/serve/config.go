package serve

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Config describes one node of a cluster whose messages have the type M. Nodes or Peers, Request and Answers are
// required, and for [Start] also Dir.
type Config[M any] struct {
	// Nodes is the number of nodes. It defaults to the length of Peers.
	Nodes int
	// Peers holds the TCP address of each node, by NodeID, and must be the same at all nodes. An address without a host
	// means the loopback. The default is the ports from 7001 on.
	Peers []string
	// ID is this node, counted from zero.
	ID netsim.NodeID
	// Dir is the directory of this node's log. It is created if necessary.
	Dir string
	// Listener, if not nil, accepts the connections of peers in place of this node's address. The node closes it.
	Listener net.Listener

	// Request turns a client's message into a request, or rejects it with an error. Like lab.Clients.Next, it gets
	// the ID of the client and the number of its earlier requests, to make the request unique. It must reject the
	// messages that only peers may send. Calls can be concurrent.
	Request func(sent M, client netsim.NodeID, number int) (M, error)
	// Answers reports whether message is the response to request, like lab.Clients.Answers.
	Answers func(request, message M) bool
	// Timeout limits the wait for a response. The default is 5 s.
	Timeout time.Duration

	// Marshal and Unmarshal encode the messages between nodes. The default is JSON, which needs exported fields, and
	// replaces invalid UTF-8 in strings.
	Marshal   func(M) ([]byte, error)
	Unmarshal func([]byte) (M, error)
	// MaxMessageBytes limits an encoded message. The default is 4 MiB, which is also the limit of a request's body
	// if this one is higher.
	MaxMessageBytes int

	// Logger receives the lines of Outbox.Log, and warnings. The default is slog.Default.
	Logger *slog.Logger
}

const maxBodyBytes = 4 << 20

// The default ports of the first node.
const firstPeerPort, firstClientPort = 7001, 8001

// complete validates c, and fills in the defaults.
func (c *Config[M]) complete() (err error) {
	c.Nodes, c.Peers = cmp.Or(c.Nodes, len(c.Peers)), slices.Clone(c.Peers)
	c.Timeout, c.MaxMessageBytes, c.Logger = cmp.Or(c.Timeout, 5*time.Second), cmp.Or(c.MaxMessageBytes, maxBodyBytes), cmp.Or(c.Logger, slog.Default())
	switch {
	case c.Nodes < 1:
		return errors.New("serve: set Config.Nodes or Config.Peers")
	case len(c.Peers) > 0 && len(c.Peers) != c.Nodes:
		return fmt.Errorf("serve: the cluster has %d nodes, but got %d addresses", c.Nodes, len(c.Peers))
	case c.ID < 0 || int(c.ID) >= c.Nodes:
		return fmt.Errorf("serve: Config.ID must be from 0 to %d, got %d", c.Nodes-1, c.ID)
	case c.Dir == "":
		return errors.New("serve: set Config.Dir to the directory of the node's log")
	case c.Request == nil || c.Answers == nil:
		return errors.New("serve: set Config.Request, which completes a client's request, and Config.Answers, which recognizes its response")
	case (c.Marshal == nil) != (c.Unmarshal == nil):
		return errors.New("serve: set both Config.Marshal and Config.Unmarshal, or neither")
	case c.Timeout < 0 || c.MaxMessageBytes < 0:
		return errors.New("serve: Config.Timeout and Config.MaxMessageBytes must not be negative")
	}
	for i := len(c.Peers); i < c.Nodes; i++ {
		c.Peers = append(c.Peers, ":"+strconv.Itoa(firstPeerPort+i))
	}
	for i := range c.Peers {
		if c.Peers[i], err = withHost(c.Peers[i]); err != nil {
			return err
		}
		if slices.Contains(c.Peers[:i], c.Peers[i]) {
			return fmt.Errorf("serve: two nodes have the address %s", c.Peers[i])
		}
	}
	if c.Marshal == nil {
		c.Marshal, c.Unmarshal, err = jsonCodec[M]()
	}
	return err
}

// withHost returns address, with the loopback as its host if it has none.
func withHost(address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || port == "" {
		return "", fmt.Errorf("serve: an address must be HOST:PORT or :PORT, got %q", address)
	}
	return net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port), nil
}

// nodeName returns the name of a server, as in the simulator's traces.
func nodeName(id netsim.NodeID) string { return "n" + strconv.Itoa(int(id)+1) }
