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

// httpExchange is an HTTP request that arrived as a single simulator message, and its response. The host sends the
// request to its process over a local TCP connection, and returns the response as a single message.
type httpExchange struct {
	client   netsim.NodeID
	request  Message
	conn     *tcpConn
	body     []byte   // response bytes received so far
	response *Message // nil until complete
}

// handleRequest passes a client's HTTP request to the process. A duplicate of an earlier request gets the earlier
// response.
func (n *Node) handleRequest(client netsim.NodeID, m Message) {
	for _, e := range n.exchanges {
		if e.client == client && e.request.ID == m.ID {
			if e.response != nil {
				n.out.Send(client, *e.response, 0)
			}
			return
		}
	}
	if n.now.Mono < n.process.startedAt+n.program.Warms {
		return
	}
	port := uint16(n.program.port())
	e := &httpExchange{client: client, request: m}
	to := socketAddr{n.stack.ip(), port}
	if n.stack.findListener(to) == nil { // the process may listen on loopback only
		to.ip = loopback
	}
	e.conn = n.stack.dialLocal(socketAddr{firstIP + uint32(client), n.stack.freePort()}, to)
	if e.conn.status != ok {
		return // no listener; the client will time out
	}
	host := m.Get("Host")
	if host == "" {
		host = fmt.Sprintf("%s:%d", n.names[n.id], port)
	}
	e.conn.out = fmt.Appendf(nil, "%s /%s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\nContent-Length: %d\r\n%s\r\n%s",
		m.method(), trimLeadingSlash(m.Path), host, len(m.Body), headerLines(m.Header), m.Body)
	n.exchanges = append(n.exchanges, e)
	n.process.served = true
	n.currentRequest = ""
	if len(n.exchanges) == 1 || !slices.ContainsFunc(n.exchanges[:len(n.exchanges)-1], func(e *httpExchange) bool { return e.conn != nil }) {
		n.currentRequest = quoteUnprintable(m.method() + " /" + trimLeadingSlash(m.Path))
	}
}

// headerLines formats header as lines of an HTTP request, omitting the fields that handleRequest sets itself.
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

func trimLeadingSlash(path string) string {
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
		n.flushFileEvent()
		n.currentRequest = ""
		responses := bufio.NewReader(bytes.NewReader(e.body))
		response, err := http.ReadResponse(responses, &http.Request{Method: e.request.method()})
		for err == nil && response.StatusCode < http.StatusOK && response.StatusCode != http.StatusSwitchingProtocols { // skip informational responses
			response, err = http.ReadResponse(responses, &http.Request{Method: e.request.method()})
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
