package client

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
)

// clusterHeader names the client's cluster in a request. A node of another cluster rejects the request, and sets the
// header to "other".
const clusterHeader = "Sequitur-Cluster"

var (
	errOtherCluster    = errors.New("its address leads to another cluster") // the request was not executed
	errForeignResponse = errors.New("another cluster has served the request")
)

// clusterIdentity decides which cluster a client belongs to. It does no IO, and identifies nodes by their base URLs.
type clusterIdentity struct {
	configured []string

	mu      sync.Mutex
	id      string                  // "" until a node has reported one
	settled bool                    // a discovery has ended since then
	size    int                     // the number of members that the cluster last listed
	foreign map[string]bool         // nodes that last reported another cluster
	members map[string]string       // the own address of each node that has reported the client's cluster at some time
	reports map[string]nodeIdentity // from the current discovery
}

// nodeIdentity is what a node reports about itself. Its own address is the one by which its cluster knows it.
type nodeIdentity struct {
	cluster, address string
	restored         bool     // its cluster comes from a backup
	listed           []string // the own addresses of the members that it lists; empty unless it is serving
}

func newClusterIdentity() *clusterIdentity {
	return &clusterIdentity{foreign: map[string]bool{}, members: map[string]string{}, reports: map[string]nodeIdentity{}}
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

// record notes the identity in a node's status. The first cluster becomes the client's.
func (c *clusterIdentity) record(baseURL string, report nodeIdentity) {
	if report.cluster == "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.id == "" {
		c.id = report.cluster
	}
	c.reports[baseURL] = report
	c.classify(baseURL, report)
}

func (c *clusterIdentity) classify(baseURL string, report nodeIdentity) {
	c.foreign[baseURL] = report.cluster != c.id
	if report.cluster == c.id {
		c.members[baseURL] = report.address
		c.size = cmp.Or(len(report.listed), c.size)
	}
}

func (c *clusterIdentity) beginDiscovery() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.reports)
}

// endDiscovery moves to the successor of the client's cluster, if there is one and no node has reported the present
// cluster. It returns an error if the client is configured with two clusters.
func (c *clusterIdentity) endDiscovery() (moved bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.settled && c.id != "" {
		c.settled = true
		moved = c.moveTo(c.betterFirstChoice())
	}
	member := ""
	for baseURL, report := range c.reports {
		if report.cluster == c.id {
			member = max(member, baseURL)
		}
	}
	if member != "" {
		if i := slices.IndexFunc(c.configured, c.isMisconfigured); i >= 0 {
			return false, fmt.Errorf("%s and %s belong to different clusters; list only the nodes of one cluster", member, c.configured[i])
		}
		return moved, nil
	}
	return c.moveTo(c.successor()), nil
}

// moveTo makes next the client's cluster unless it is "", and reports whether it did.
func (c *clusterIdentity) moveTo(next string) bool {
	if next == "" {
		return false
	}
	c.id = next
	c.size = 0
	clear(c.members)
	for baseURL, report := range c.reports {
		c.classify(baseURL, report)
	}
	return true
}

// betterFirstChoice returns the cluster of a node that is configured by its own address, if the cluster that responded
// first has no such node. Otherwise it returns "".
func (c *clusterIdentity) betterFirstChoice() string {
	if c.usesOwnAddresses() {
		return ""
	}
	for _, baseURL := range c.configured {
		if report := c.reports[baseURL]; hasHost(baseURL, report.address) {
			return report.cluster
		}
	}
	return ""
}

// isMisconfigured reports whether a configured node is in another cluster, and nothing shows that its address was reused.
func (c *clusterIdentity) isMisconfigured(baseURL string) bool {
	report, responded := c.reports[baseURL]
	_, wasMember := c.members[baseURL]
	reused := wasMember || c.usesOwnAddresses() && !hasHost(baseURL, report.address)
	return responded && !reused
}

// usesOwnAddresses reports whether the client is configured with a member's own address, and not only with proxies.
func (c *clusterIdentity) usesOwnAddresses() bool {
	return slices.ContainsFunc(c.configured, func(baseURL string) bool { return hasHost(baseURL, c.members[baseURL]) })
}

// successor returns the cluster that has replaced the client's, or "". The silence of the members does not show that, so
// the new cluster must have taken the name of one, or all configured addresses. A node that has merely received a
// member's IP address has another name.
func (c *clusterIdentity) successor() string {
	next := ""
	tookName := false
	tookAll := true
	for _, baseURL := range c.configured {
		report, responded := c.reports[baseURL]
		if !responded {
			tookAll = false
			continue
		}
		if next != "" && next != report.cluster {
			return ""
		}
		next = report.cluster
		tookName = tookName || hasHost(baseURL, report.address) || report.address == c.members[baseURL]
	}
	soleOwnAddress := len(c.configured) == 1 && c.usesOwnAddresses()
	everywhere := tookAll && (tookName || len(c.configured) > 1) // one response of a load balancer shows too little
	replaced := (tookName || tookAll && !soleOwnAddress) && !c.isMinority(next, everywhere)
	if !replaced {
		return ""
	}
	return next
}

// isMinority reports whether cluster has at most half as many members as the client's, or accounts for less than half of
// the configured addresses. A member that boots without its volume can found such a cluster while the others are down.
// A cluster that an operator has restored may have any size. So may one that has taken all configured addresses, unless
// it is a single node and some member may be at none of them.
func (c *clusterIdentity) isMinority(cluster string, tookAll bool) bool {
	names := map[string]bool{}
	for _, report := range c.reports {
		if report.cluster == cluster {
			if report.restored {
				return false
			}
			names[report.address] = true
			for _, address := range report.listed {
				names[address] = true
			}
		}
	}
	former := map[string]bool{}
	for _, baseURL := range c.configured {
		former[c.members[baseURL]] = true
	}
	delete(former, "")
	if tookAll && (len(names) > 1 || len(former) >= c.size) {
		return false
	}
	taken := 0
	for _, baseURL := range c.configured {
		_, host, _ := strings.Cut(baseURL, "://")
		if c.reports[baseURL].cluster == cluster || names[cmp.Or(c.members[baseURL], host)] {
			taken++
		}
	}
	return 2*len(names) <= c.size || 2*taken < len(c.configured)
}

func hasHost(baseURL, address string) bool { return strings.HasSuffix(baseURL, "://"+address) }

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
