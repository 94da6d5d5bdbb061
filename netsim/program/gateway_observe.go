//go:build !js && !wasip1

package program

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// Statement is an SQL statement or a Redis command that a real server has executed.
type Statement struct {
	Text       string   `json:"text"`
	Parameters []string `json:"parameters,omitempty"`
	Result     string   `json:"result,omitempty"`  // the first rows, the number of changed rows, or the error
	Changed    bool     `json:"changed,omitempty"` // it changed data, possibly in a transaction that is still open
	Failed     bool     `json:"failed,omitempty"`
}

// ServerResponse is a response of a real server that the client has not received yet.
type ServerResponse struct {
	Statements      []Statement
	Client, Gateway netsim.NodeID
	conn            *proxiedConn
}

// Observe makes the gateway call f before it forwards each response that completes a statement.
func (g *Gateway) Observe(f func(ServerResponse)) { g.observe = f }

// Hold delays the response, and all later ones on its connection, until Release is called.
func (r ServerResponse) Hold() { r.conn.held = true }

// Release ends Hold. The response is sent when the gateway next receives a message, which may be empty.
func (r ServerResponse) Release() {
	if c := r.conn; c.conn.status == ok && !c.conn.closed {
		c.conn.out = append(c.conn.out, c.delayed...)
	}
	r.conn.held, r.conn.delayed = false, nil
}

// Stack returns the stack trace of the goroutine that is waiting for the response, or "" if there is none. It takes no
// simulated time, but it changes the digest of the run.
func (r ServerResponse) Stack(w *netsim.World[Message]) string {
	client, isProgram := w.Node(r.Client).(programHost)
	if !isProgram {
		return ""
	}
	n := client.host()
	for _, d := range n.process.descriptors {
		if c, isTCP := d.(*tcpConn); isTCP && c.dialer && c.number == r.conn.conn.number {
			for stack := range strings.SplitSeq(n.GoroutineStacks(), "\n\n") {
				if strings.Contains(stack, fmt.Sprintf("runtime_pollWait(%#x,", c.pollDesc)) {
					return strings.TrimSpace(stack)
				}
			}
		}
	}
	return ""
}
