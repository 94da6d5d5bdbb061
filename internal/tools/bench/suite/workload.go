package suite

import (
	"fmt"
	"net/http"
)

// workload is a list of requests of one kind, such as GET or forwarded PUT, whose throughput is measured. All of them
// are sent to the cluster's first node.
type workload struct {
	name     string
	target   float64 // minimum throughput as a fraction of the trivial HTTP server's, or 0 for none
	writes   bool
	requests [][]byte
}

// Throughput targets, as fractions of the throughput of a trivial net/http handler that returns a constant.
const (
	goalGet       = 0.95
	goalPut       = 0.90
	goalForwarded = 0.75
	goalDurable   = 0.60
)

// keyCount is the number of keys per shard that the requests use.
const keyCount = 1000

const (
	plainValue = "0123456789"
	putBody    = `{"value":"` + plainValue + `","causal-metadata":""}`
)

// putThroughputTarget returns the throughput target for PUT, which is lower if writes wait for the disk.
func (s *cluster) putThroughputTarget() float64 {
	if s.Data != "" {
		return goalDurable
	}
	return goalPut
}

// prepareWorkloads writes the given number of keys to each shard, and builds the requests for them.
func prepareWorkloads(s *cluster, keys int) ([]workload, error) {
	own := make([]string, 0, keys)
	other := make([]string, 0, keys)
	tokens := make(map[string]string)
	home, err := s.fetchStatus(s.Addresses[0])
	if err != nil {
		return nil, err
	}
	for i := 0; len(own) < keys || len(other) < keys; i++ {
		key := fmt.Sprintf("key-%d", i)
		var body struct {
			Shard string `json:"shard-id"`
			Token string `json:"causal-metadata"`
		}
		if err := s.requestJSON(&body, http.MethodPut, s.Addresses[0], keysPath+key, putBody); err != nil {
			return nil, err
		}
		list := &own
		if body.Shard != home.Shard {
			list = &other
		}
		if len(*list) < keys {
			*list = append(*list, key)
			tokens[key] = body.Token
		}
	}
	all := []workload{
		{name: "GET", target: goalGet}, {name: "GET, with token", target: 0}, {name: "PUT", target: s.putThroughputTarget(), writes: true},
		{name: "GET, forwarded", target: goalForwarded}, {name: "PUT, forwarded", writes: true},
	}
	for i := range keys {
		mine := keysPath + own[i]
		theirs := keysPath + other[i]
		token := "X-Causal-Metadata: " + tokens[own[i]] + "\r\n"
		for w, request := range [][]byte{
			rawRequest("GET", mine, s.security.header, ""),
			rawRequest("GET", mine, s.security.header+token, ""),
			rawRequest("PUT", mine, s.security.header, putBody),
			rawRequest("GET", theirs, s.security.header, ""), rawRequest("PUT", theirs, s.security.header, putBody),
		} {
			all[w].requests = append(all[w].requests, request)
		}
	}
	return all, nil
}
