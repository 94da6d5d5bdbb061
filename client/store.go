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
)

// Config says where a store is and how to get in. Only Nodes has to be set.
type Config struct {
	Nodes     []string          // some of them, as host:port or as URLs; the others are learned from these
	Secret    string            // of this client, if the store is closed; white space around it does not count
	TLS       *tls.Config       // whom to trust, if not the authorities of the system; with it, host:port means https
	Transport http.RoundTripper // in place of an own one with TLS
	Patience  time.Duration     // how long a call goes on while nobody can answer it; 0: 30 s. Its context may end it before
}

// Store is a client of a store, for any number of goroutines.
type Store struct {
	http           http.Client
	header         http.Header // of each request
	timeout        time.Duration
	defaultSession *session // of those whose context has none
	nodes          nodeSet
	prefix         clusterPrefix

	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	discovery sync.WaitGroup
}

// New makes a client, without asking anybody yet.
func New(config Config) (*Store, error) {
	s := &Store{
		header: http.Header{"Content-Type": {"application/json"}}, timeout: cmp.Or(config.Patience, 30*time.Second), defaultSession: new(session),
		http: http.Client{
			Transport:     config.Transport,
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	if config.Transport == nil {
		protocols := new(http.Protocols)
		protocols.SetHTTP1(true) // a request that is given up takes its connection along; with HTTP/2 a dead one would stay in use
		s.http.Transport = &http.Transport{
			Protocols: protocols, TLSClientConfig: config.TLS, MaxIdleConnsPerHost: batchConcurrency, IdleConnTimeout: time.Minute, Proxy: http.ProxyFromEnvironment,
		}
	}
	if secret := strings.TrimSpace(config.Secret); strings.ContainsFunc(secret, unicode.IsControl) {
		return nil, errors.New("client: the secret has several lines; give that of one client")
	} else if secret != "" {
		s.header.Set("Authorization", "Bearer "+secret)
	}
	if config.Patience < 0 {
		return nil, fmt.Errorf("client: Patience is %v", config.Patience)
	}
	if len(config.Nodes) == 0 {
		return nil, errors.New("client: no node is given")
	}
	scheme := "http"
	if config.TLS != nil {
		scheme = "https"
	}
	for _, text := range config.Nodes {
		base, err := parseNodeURL(text, scheme)
		if err != nil {
			return nil, err
		}
		s.nodes.add(base)
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// parseNodeURL is what the URLs of a node begin with.
func parseNodeURL(text, scheme string) (string, error) {
	if !strings.Contains(text, "://") {
		text = scheme + "://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return "", fmt.Errorf("client: %q is no node; host:port or http://host:port is expected", text)
	}
	if port := u.Port(); port != "" {
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > math.MaxUint16 {
			return "", fmt.Errorf("client: %q has no port from 1 to 65535", text)
		}
	}
	return u.Scheme + "://" + u.Host, nil
}

// Close closes connections that rest. Calls that are under way end as they would have. Leases are renewed no more.
func (s *Store) Close() {
	s.cancel()
	s.discovery.Wait()
	s.http.CloseIdleConnections()
}
