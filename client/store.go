package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/sequitur-kv/sequitur/internal/base/inlinehttp"
)

// Config configures a [Store]. Only Nodes is required.
type Config struct {
	Nodes     []string          // one or more nodes, as host:port or URLs; the others are discovered
	Secret    string            // the client's secret for a secured cluster; surrounding white space is ignored
	TLS       *tls.Config       // sets the trusted CAs (default: the system's); if set, host:port implies https
	Transport http.RoundTripper // if set, replaces the built-in transport, and TLS only selects https
	Patience  time.Duration     // timeout of a call, including retries (default 30 s); its context may end it sooner

	// Zone and Region are the client's location, named as in the nodes' settings ZONE and REGION. The client prefers
	// the nodes in its region, among those the replicas of a key, and among those the ones in its zone.
	Zone, Region string

	// Consistency is the setting of calls whose context has none from [WithConsistency]. If it is empty, it is [Strong].
	Consistency Consistency
}

// Store is a client for one cluster. It is safe for concurrent use. It runs up to 256 calls at a time, and queues the
// others.
type Store struct {
	transport      http.RoundTripper
	ownTransport   *inlinehttp.Transport // the same if it is the built-in one, and otherwise nil
	header         http.Header           // sent with every request
	timeout        time.Duration
	consistency    Consistency
	streams        streamPool
	clock          clusterClock
	defaultSession *session // used by calls whose context has no session
	nodes          nodeSet
	identity       *clusterIdentity
	prefix         clusterTokenPrefix
	inFlight       chan struct{} // holds an element for each call in flight

	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	closing    sync.Mutex     // orders the start of background work with Close
	background sync.WaitGroup // discoveries, probes, and releases of abandoned leases

	uploads uploadTimer
}

// New returns a client for the cluster in config. It does not contact any node, so it fails only if config is
// invalid.
func New(config Config) (*Store, error) {
	s := &Store{
		header:         http.Header{"Content-Type": {"application/json"}},
		timeout:        cmp.Or(config.Patience, 30*time.Second),
		defaultSession: new(session),
		inFlight:       make(chan struct{}, maxConcurrentCalls),
		consistency:    config.Consistency,
		transport:      config.Transport,
		identity:       newClusterIdentity(),
	}
	if config.Transport == nil {
		protocols := new(http.Protocols)
		protocols.SetHTTP1(true) // canceling a request closes its connection; HTTP/2 would keep using a dead one
		s.ownTransport = inlinehttp.New(&http.Transport{
			Protocols:           protocols,
			TLSClientConfig:     config.TLS,
			MaxIdleConnsPerHost: maxConcurrentCalls,
			IdleConnTimeout:     time.Minute,
			Proxy:               http.ProxyFromEnvironment,
		})
		s.transport = s.ownTransport
	}
	if secret := strings.TrimSpace(config.Secret); strings.ContainsFunc(secret, unicode.IsControl) {
		return nil, errors.New("client: Config.Secret must be one line without control characters; pass the secret of a single client")
	} else if secret != "" {
		s.header.Set("Authorization", "Bearer "+secret)
	}
	if config.Patience < 0 {
		return nil, fmt.Errorf("client: Config.Patience must not be negative, got %v", config.Patience)
	}
	if err := config.Consistency.validate(); err != nil {
		return nil, fmt.Errorf("client: Config.Consistency: %w", err)
	}
	if len(config.Nodes) == 0 {
		return nil, errors.New("client: Config.Nodes must list at least one node")
	}
	scheme := "http"
	if config.TLS != nil {
		scheme = "https"
	}
	s.nodes.here = location{Zone: config.Zone, Region: config.Region}
	s.nodes.changed = make(chan struct{})
	for _, text := range config.Nodes {
		base, err := parseNodeURL(text, scheme)
		if err != nil {
			return nil, err
		}
		s.nodes.addConfiguredNode(base, len(config.Nodes) == 1)
		s.identity.configured = append(s.identity.configured, base)
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// parseNodeURL returns the base URL of a node given as host:port or as a URL. scheme is the default scheme.
func parseNodeURL(text, scheme string) (string, error) {
	if !strings.Contains(text, "://") {
		text = scheme + "://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return "", fmt.Errorf("client: a node address must be host:port or http(s)://host:port, got %q", text)
	}
	if port := u.Port(); port != "" {
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > math.MaxUint16 {
			return "", fmt.Errorf("client: the port of a node must be from 1 to 65535, got %q", text)
		}
	}
	return u.Scheme + "://" + u.Host, nil
}

// goBackground calls work in a goroutine, for which Close waits unless it has been called already.
func (s *Store) goBackground(work func()) {
	s.closing.Lock()
	defer s.closing.Unlock()
	if s.ctx.Err() != nil {
		go work()
		return
	}
	s.background.Go(work)
}

// Close closes idle connections and stops renewing leases. It does not interrupt calls in flight. It waits up to 2 s
// for the release of a lease whose acquisition has failed with [Unknown], and up to 1 s to release the idempotency
// records of its writes.
func (s *Store) Close() {
	s.closing.Lock()
	s.cancel()
	s.closing.Unlock()
	s.background.Wait()
	s.releaseStreams()
	s.closeIdleConnections()
}

func (s *Store) closeIdleConnections() {
	(&http.Client{Transport: s.transport}).CloseIdleConnections()
}
