//go:build !js && !wasip1

package program

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// exchange is an HTTP request that arrived as a single message. The host opens a local connection to its process for
// it, and returns the response as a single message.
type exchange struct {
	client   netsim.NodeID
	request  Message
	conn     *conn
	body     []byte   // response bytes received so far
	response *Message // nil until complete
}

// handleRequest starts an exchange. A duplicate request gets the earlier response.
func (n *Node) handleRequest(client netsim.NodeID, m Message) {
	for _, e := range n.exchanges {
		if e.client == client && e.request.ID == m.ID {
			if e.response != nil {
				n.out.Send(client, *e.response, 0)
			}
			return
		}
	}
	if n.now.Mono < n.process.began+n.program.Warms {
		return
	}
	port := uint16(n.program.port())
	e := &exchange{client: client, request: m}
	to := address{n.stack.ip(), port}
	if n.stack.listener(to) == nil { // the process may listen on loopback only
		to.ip = loopback
	}
	e.conn = n.stack.dialLocal(address{firstIP + uint32(client), n.stack.freePort()}, to)
	if e.conn.status != ok {
		return // no listener; the client will time out
	}
	host := m.Get("Host")
	if host == "" {
		host = fmt.Sprintf("%s:%d", n.names[n.id], port)
	}
	e.conn.out = fmt.Appendf(nil, "%s /%s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\nContent-Length: %d\r\n%s\r\n%s",
		m.method(), trimSlash(m.Path), host, len(m.Body), headerLines(m.Header), m.Body)
	n.exchanges = append(n.exchanges, e)
	n.currentRequest = ""
	if len(n.exchanges) == 1 || !slices.ContainsFunc(n.exchanges[:len(n.exchanges)-1], func(e *exchange) bool { return e.conn != nil }) {
		n.currentRequest = printable(m.method() + " /" + trimSlash(m.Path))
	}
}

// headerLines formats header for HTTP, omitting the fields that handleRequest sets itself.
func headerLines(header string) string {
	var b strings.Builder
	for line := range strings.Lines(header) {
		name, _, _ := strings.Cut(line, ":")
		switch textproto.CanonicalMIMEHeaderKey(strings.TrimSpace(name)) {
		case "", "Host", "Connection", "Content-Length":
		default:
			b.WriteString(strings.TrimSpace(line) + "\r\n")
		}
	}
	return b.String()
}

func trimSlash(path string) string {
	if path != "" && path[0] == '/' {
		return path[1:]
	}
	return path
}

// sendResponses sends the completed responses to their clients.
func (n *Node) sendResponses() {
	for _, e := range n.exchanges {
		c := e.conn
		if c == nil {
			continue
		}
		e.body = append(e.body, c.in...)
		c.in = nil
		if !c.eof && c.status == ok {
			continue
		}
		c.closed, c.fin, e.conn = true, true, nil
		n.flushEvent()
		n.currentRequest = ""
		answers := bufio.NewReader(bytes.NewReader(e.body))
		response, err := http.ReadResponse(answers, &http.Request{Method: e.request.method()})
		for err == nil && response.StatusCode < http.StatusOK && response.StatusCode != http.StatusSwitchingProtocols { // skip informational responses
			response, err = http.ReadResponse(answers, &http.Request{Method: e.request.method()})
		}
		if err != nil {
			continue // truncated by the process; the client gets no response
		}
		body, err := io.ReadAll(response.Body)
		if err != nil {
			continue
		}
		var header strings.Builder
		_ = response.Header.Write(&header) // sorted; a strings.Builder never fails
		e.body = nil
		e.response = &Message{
			ID: e.request.ID, Status: response.StatusCode, Header: strings.ReplaceAll(header.String(), "\r\n", "\n"), Body: string(body),
		}
		n.out.Send(e.client, *e.response, 0)
	}
}
