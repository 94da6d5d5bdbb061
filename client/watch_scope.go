package client

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// watchPath takes the keys of a watch in the body of a POST.
const watchPath = "/key-value-store-watch"

// watchScope is the prefix or the keys of a watch.
type watchScope struct {
	request  request // opens a stream
	checksum uint32  // of the prefix or the keys; the same in all three clients
	problem  string  // the reason why the scope is invalid, or ""
}

func newWatchScope(prefix string, keys []string) watchScope {
	switch {
	case keys == nil:
		return watchScope{
			request:  request{method: http.MethodGet, path: listPath + "?prefix=" + url.QueryEscape(prefix), scope: prefix},
			checksum: crc32.ChecksumIEEE([]byte("prefix:" + prefix)),
		}
	case prefix != "":
		return watchScope{problem: "a watch takes a prefix or keys, not both"}
	case len(keys) == 0:
		return watchScope{problem: "a watch needs at least one key"}
	case slices.Contains(keys, ""):
		return watchScope{problem: emptyKeyReason}
	}
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	hash := crc32.NewIEEE()
	for _, key := range keys {
		fmt.Fprintf(hash, "%d:%s", len(key), key)
	}
	query := url.Values{"key": keys}.Encode()
	r := request{method: http.MethodGet, path: listPath + "?" + query, scope: keys[0]}
	if len(query) > maxShortQueryBytes {
		r = request{method: http.MethodPost, path: watchPath, body: encodeKeyList(keys), scope: keys[0]}
	}
	return watchScope{request: r, checksum: hash.Sum32()}
}

// position returns the position after the event with the given ID. It begins with a checksum of the scope and the ID.
func (s *watchScope) position(eventID string) string {
	if eventID == "" {
		return ""
	}
	return fmt.Sprintf("%08x.%s", crc32.Update(s.checksum, crc32.IEEETable, []byte("\n"+eventID)), eventID)
}

// eventID returns the event ID in a position, or "" if the position is damaged or belongs to another scope.
func (s *watchScope) eventID(position string) string {
	_, id, _ := strings.Cut(position, ".")
	if s.position(id) != position {
		return ""
	}
	return id
}
