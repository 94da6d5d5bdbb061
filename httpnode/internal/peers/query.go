package peers

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/sequitur-kv/sequitur/core/release"
)

// QueryHeader marks a request to Path that has no messages. Its value selects the response; see Query and clones.go.
const QueryHeader = "Sequitur-Query"

// maxQueryResponse limits the body of the response to a Query, in bytes.
const maxQueryResponse = 1 << 20

// Query requests the memory report of a peer, and returns the body of the response. It uses a connection of its own,
// which is authenticated like those for messages.
func (t *Transport) Query(ctx context.Context, to string) ([]byte, error) {
	response, body, err := t.query(ctx, to, "memory")
	if err == nil && response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the peer responded with %s", response.Status)
	}
	return body, err
}

// query sends a request with the given QueryHeader, and returns the response and its body.
func (t *Transport) query(ctx context.Context, to, query string) (*http.Response, []byte, error) {
	request := t.newQuery(to, query)
	request.Close = true
	conn, err := t.dialForQuery(ctx, to)
	if err != nil {
		return nil, nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := request.Write(conn); err != nil {
		return nil, nil, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxQueryResponse))
	return response, body, err
}

// newQuery returns a request with the given QueryHeader.
func (t *Transport) newQuery(to, query string) *http.Request {
	return &http.Request{
		Method: http.MethodPost, URL: &url.URL{Path: Path}, Host: to,
		Header: http.Header{FromHeader: {t.self}, ReleaseHeader: {release.Current.String()}, QueryHeader: {query}, ProcessHeader: {string(t.ownProcess())}},
	}
}

// dialForQuery opens and authenticates a connection that is separate from the one for messages.
func (t *Transport) dialForQuery(ctx context.Context, to string) (net.Conn, error) {
	return t.guard.DialPeer(ctx, func(ctx context.Context) (net.Conn, error) { return t.dialerFor(to).DialContext(ctx, "tcp", to) })
}
