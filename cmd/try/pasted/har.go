package pasted

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program/web"
)

// har is what a browser saves of its requests: an HTTP archive.
type har struct {
	Log *struct {
		Entries []struct {
			Request struct {
				Method, URL string
				Headers     []struct{ Name, Value string }
				PostData    struct{ Text string }
			}
		}
	}
}

// skipped are headers that are about the connection, or about what a browser has.
var skipped = []string{
	"host", "connection", "content-length", "accept-encoding", "user-agent", "origin", "referer", "accept-language",
	"cache-control", "pragma", "if-none-match", "if-modified-since", "upgrade-insecure-requests", "priority", "te", "dnt",
}

// parseHAR reads the requests of an archive, each once.
func parseHAR(text string) (all web.Requests, err error) {
	var archive har
	if err := json.Unmarshal([]byte(text), &archive); err != nil {
		return nil, fmt.Errorf("it is no HTTP archive: %w", err)
	}
	if archive.Log == nil {
		return nil, fmt.Errorf("it is JSON, and no HTTP archive, which has a log with entries")
	}
	for _, e := range archive.Log.Entries {
		r := web.Request{Method: e.Request.Method, Body: e.Request.PostData.Text}
		if r.Path, err = pathOf(e.Request.URL); err != nil {
			return nil, err
		}
		for _, h := range e.Request.Headers {
			name := strings.ToLower(h.Name)
			if name != "" && name[0] != ':' && !strings.HasPrefix(name, "sec-") && !slices.Contains(skipped, name) {
				r.Header += h.Name + ": " + h.Value + "\n"
			}
		}
		if !slices.Contains(all, r) {
			all = append(all, r)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no request in it")
	}
	return all, nil
}
