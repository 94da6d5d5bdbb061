package client

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"sync"
)

// clusterHeader names the client's cluster in a request. A node of another cluster rejects the request, and sets the
// header to "other". Releases up to 0.6.0 ignore it.
const clusterHeader = "Sequitur-Cluster"

var (
	errOtherCluster    = errors.New("its address leads to another cluster") // the request was not executed
	errForeignResponse = errors.New("another cluster has served the request")
)

// clusterIdentity decides which cluster a client belongs to. It does no IO, and identifies nodes by their base URLs.
type clusterIdentity struct {
	configured []string

	mu       sync.Mutex
	id       string            // "" until a node has reported one
	foreign  map[string]bool   // nodes that last reported another cluster
	belonged map[string]bool   // nodes that have reported the client's cluster at some time
	reports  map[string]string // the cluster of each node that has reported one in the current discovery
}

func newClusterIdentity() *clusterIdentity {
	return &clusterIdentity{foreign: map[string]bool{}, belonged: map[string]bool{}, reports: map[string]string{}}
}

// current returns the id of the client's cluster, or "" if it is not known yet.
func (c *clusterIdentity) current() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.id
}

func (c *clusterIdentity) isForeign(baseURL string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.foreign[baseURL]
}

// record notes the cluster in a node's status. The first cluster becomes the client's.
func (c *clusterIdentity) record(baseURL, cluster string) {
	if cluster == "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.id == "" {
		c.id = cluster
	}
	c.reports[baseURL] = cluster
	c.foreign[baseURL] = cluster != c.id
	if cluster == c.id {
		c.belonged[baseURL] = true
	}
}

func (c *clusterIdentity) beginDiscovery() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.reports)
}

// endDiscovery moves to another cluster if the configured nodes that have responded agree on it, and no node has reported
// the present one. It returns an error if a configured node of another cluster has never been in the present one, because
// the client cannot know which of the two is meant.
func (c *clusterIdentity) endDiscovery() (moved bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	member := ""
	for baseURL, cluster := range c.reports {
		if cluster == c.id {
			member = max(member, baseURL)
		}
	}
	next, agreed := "", true
	for _, baseURL := range c.configured {
		cluster := c.reports[baseURL]
		if cluster == "" {
			continue
		}
		if member != "" && !c.belonged[baseURL] {
			return false, fmt.Errorf("%s and %s belong to different clusters; list only the nodes of one cluster", member, baseURL)
		}
		agreed = agreed && (next == "" || next == cluster)
		next = cluster
	}
	if member != "" || next == "" || !agreed {
		return false, nil
	}
	c.id = next
	clear(c.belonged)
	for baseURL, cluster := range c.reports {
		c.foreign[baseURL] = cluster != next
		c.belonged[baseURL] = cluster == next
	}
	return true, nil
}

// checkResponseCluster returns an error if the header of a response shows that it is not from the given cluster.
func checkResponseCluster(header http.Header, cluster string) error {
	switch {
	case header.Get(clusterHeader) == "other":
		return errOtherCluster
	case isForeignToken(header.Get(tokenHeader), cluster):
		return errForeignResponse
	}
	return nil
}

// isForeignToken reports whether token is in format 1 (SPEC §6), and names another cluster than the given one, if any.
func isForeignToken(token, cluster string) bool {
	var raw [9]byte // the format and the cluster id
	n, _ := base64.RawURLEncoding.Decode(raw[:], []byte(clusterPrefixOfToken(token)))
	var id [16]byte
	hex.Encode(id[:], raw[1:])
	return cluster != "" && n == len(raw) && raw[0] == 1 && string(id[:]) != cluster
}
