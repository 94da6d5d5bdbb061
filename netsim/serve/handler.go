package serve

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"unicode/utf8"
)

// Handler returns the HTTP handler for clients. It passes the JSON body of a POST on any path to [Node.Call], and
// responds with the machine's response as JSON. An error has the body {"error":"…"}, and one of these statuses:
//
//	400, 405, 413  the request is invalid
//	403            a page on another site has sent it
//	503            the node is busy or has stopped
//	504            no response has arrived in time; only with this status may the request have taken effect
func (n *Node[M]) Handler() http.Handler {
	slots, origins := make(chan struct{}, maxClients), http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			writeError(w, http.StatusServiceUnavailable, ErrUnavailable)
			return
		}
		if r.Method != http.MethodPost {
			w.Header().Set("Allow", http.MethodPost)
			writeError(w, http.StatusMethodNotAllowed, errors.New("send a request as the JSON body of a POST"))
		} else if err := origins.Check(r); err != nil {
			writeError(w, http.StatusForbidden, err)
		} else {
			n.servePost(w, r)
		}
	})
}

func (n *Node[M]) servePost(w http.ResponseWriter, r *http.Request) {
	limit := min(n.config.MaxMessageBytes, maxBodyBytes)
	sent, err := decodeBody[M](http.MaxBytesReader(w, r.Body, int64(limit)))
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		writeError(w, http.StatusRequestEntityTooLarge, fmt.Errorf("the body exceeds %d bytes", limit))
		return
	} else if err != nil {
		writeError(w, http.StatusBadRequest, fmt.Errorf("the body is not one JSON message: %w", err))
		return
	}
	switch response, err := n.Call(r.Context(), sent); {
	case errors.Is(err, ErrInvalid):
		writeError(w, http.StatusBadRequest, err)
	case errors.Is(err, ErrUnavailable):
		writeError(w, http.StatusServiceUnavailable, err)
	case err != nil:
		writeError(w, http.StatusGatewayTimeout, err)
	default:
		writeJSON(w, http.StatusOK, &response)
	}
}

func decodeBody[M any](body io.Reader) (m M, err error) {
	text, err := io.ReadAll(body)
	if err != nil {
		return m, err
	}
	if !utf8.Valid(text) { // the decoder would replace those bytes
		return m, errors.New("it is not valid UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&m); err != nil {
		return m, err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return m, errors.Join(errors.New("more text follows the message"), err)
	}
	return m, nil
}

func writeError(w http.ResponseWriter, status int, err error) {
	writeJSON(w, status, map[string]string{"error": err.Error()})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	text, err := json.Marshal(body)
	if err != nil {
		writeError(w, http.StatusGatewayTimeout, fmt.Errorf("the response cannot be encoded: %w", err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(text, '\n')) // the client is gone
}
