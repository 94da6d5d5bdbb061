package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/sequitur-kv/sequitur/httpnode"
)

const clientSecretFile = "client-secret-file"

// nodeClient holds the TLS configuration and the secret with which a command connects to nodes.
type nodeClient struct {
	secret       string
	trust        *tls.Config // nil for plain HTTP, unless a URL specifies https
	pinned       []byte      // the configured node certificate in DER, or nil
	ownAddress   string      // the local node's SOCKET_ADDRESS, which its certificate names
	localAddress string      // the address to dial for the local node
}

// addClientFlags adds the flags of commands that connect to nodes.
func addClientFlags(command *cobra.Command) {
	addFlags(command, []setting{
		{flag: doorsFlag, usage: "directory with the secret and the authority that a closed store needs, as kvnode doors makes it"},
		{flag: clientSecretFile, usage: "file with the secret that says who asks; CLIENT_SECRET holds the secret itself"},
		{flag: tlsCA, usage: "file with the authority of the nodes' certificates, PEM: they are asked by TLS"},
	})
}

// nodeClient builds a client from the settings.
func (s settingSource) nodeClient() (*nodeClient, error) {
	if dir, name := s.text(doorsFlag); dir != "" {
		if _, err := os.Stat(dir); err != nil {
			return nil, usageError{fmt.Errorf("%s cannot be used: %w", name, err)}
		}
	}
	v := new(nodeClient)
	v.secret, _ = s.text("client-secret") // variable only: a flag would show in the process list
	file, err := s.securityFile(clientSecretFile, clientSecretName)
	if err != nil {
		return nil, err
	}
	if v.secret == "" && file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, usageError{fmt.Errorf("the secret of the client cannot be read: %w", err)}
		}
		v.secret = unquote(string(text))
	}
	if strings.ContainsFunc(v.secret, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return nil, usagef("the secret of the client is not one word of letters, digits and signs")
	}
	authorities, err := s.securityFile(tlsCA, caName)
	if err != nil {
		return nil, err
	}
	certificate, err := s.securityFile(tlsCert, certName)
	if err != nil || authorities == "" && certificate == "" {
		return v, err
	}
	if text, err := os.ReadFile(certificate); err == nil { // on an error, rely on the CA alone
		if block, _ := pem.Decode(bytes.TrimPrefix(text, []byte("\ufeff"))); block != nil {
			v.pinned = block.Bytes
		}
	}
	v.trust, err = trustConfig(authorities, certificate)
	return v, err
}

// trustConfig returns a TLS configuration that trusts the CAs in the file authorities. If that is empty, it trusts
// the system's CAs and the local node's certificate.
func trustConfig(authorities, certificate string) (*tls.Config, error) {
	roots, file := x509.NewCertPool(), authorities
	if authorities == "" {
		file = certificate
		if system, err := x509.SystemCertPool(); err == nil {
			roots = system
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, usageError{err}
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	if !roots.AppendCertsFromPEM(text) {
		return nil, usagef("%s has no certificate in PEM", file)
	}
	return &tls.Config{RootCAs: roots}, nil
}

// address parses host:port or https://host:port. The second form enables TLS.
func (v *nodeClient) address(text string) (string, error) {
	address, secure := strings.CutPrefix(text, "https://")
	if secure {
		address = strings.TrimSuffix(address, "/")
		if v.trust == nil {
			v.trust = new(tls.Config)
		}
	}
	return address, checkAddress(address, text)
}

// checkAddress rejects an address that is not host:port. text is the user's original input.
func checkAddress(address, text string) error {
	if err := httpnode.CheckAddress(address); err != nil {
		return usagef("%w; got %q", err, text)
	}
	return nil
}

const tokenHeader = "X-Causal-Metadata"

// exchange sends a request and reads at most maxBytes of the response body. The caller must put the node's address in
// front of an error's text.
func exchange(ctx context.Context, client *http.Client, method, url, body, token string, maxBytes int64) (response *http.Response, text []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, nil, rejectedError{fmt.Errorf("cannot be asked: %w", err)}
	}
	if token != "" {
		request.Header.Set(tokenHeader, token)
	}
	if response, err = client.Do(request); err != nil {
		return nil, nil, errors.New("does not answer: " + networkReason(err))
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(io.LimitReader(response.Body, maxBytes)); err != nil {
		return response, nil, errors.New("breaks off its answer: " + networkReason(err))
	}
	return response, text, nil
}

// get sends a GET for path to the node at address, with a timeout. reason is the "error" field of the response, if
// any.
func (v *nodeClient) get(ctx context.Context, address, path string, within time.Duration) (status int, text []byte, reason string, err error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	client := v.httpClient(&http.Transport{DisableKeepAlives: true})
	response, text, err := exchange(ctx, client, http.MethodGet, v.base(address)+path, "", "", 1<<20)
	if err != nil {
		return 0, nil, "", fmt.Errorf("%s %w", address, err)
	}
	var body struct{ Error string }
	_ = json.Unmarshal(text, &body) // a body that is not from a node leaves the reason empty
	return response.StatusCode, text, body.Error, nil
}

// base returns the base URL of the node at address.
func (v *nodeClient) base(address string) string {
	target := url.URL{Scheme: "http", Host: address} // escapes the zone of an IPv6 address
	if v.trust != nil {
		target.Scheme = "https"
		if v.ownAddress != "" && address == v.localAddress {
			target.Host = v.ownAddress
		}
	}
	return target.String()
}

// httpClient returns a client that uses transport and sends the secret. It ignores proxy variables and does not
// follow redirects.
func (v *nodeClient) httpClient(transport *http.Transport) *http.Client {
	if v.trust != nil {
		transport.DialTLSContext = v.dialTLS
	}
	return &http.Client{
		Transport:     &bearerTransport{transport, v.secret},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// dialTLS connects to a node. It accepts the pinned certificate without verification, so that a node can still be
// reached after its certificate has expired, or by a name that the certificate does not list.
func (v *nodeClient) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)                          // the transport passes a valid address
	config := &tls.Config{ServerName: host, InsecureSkipVerify: true} // VerifyConnection verifies instead
	config.VerifyConnection = func(c tls.ConnectionState) error {
		if bytes.Equal(c.PeerCertificates[0].Raw, v.pinned) {
			return nil
		}
		intermediates := x509.NewCertPool()
		for _, certificate := range c.PeerCertificates[1:] {
			intermediates.AddCert(certificate)
		}
		_, err := c.PeerCertificates[0].Verify(x509.VerifyOptions{DNSName: host, Roots: v.trust.RootCAs, Intermediates: intermediates})
		return err
	}
	if address == v.ownAddress {
		address = v.localAddress
	}
	return (&tls.Dialer{Config: config}).DialContext(ctx, network, address)
}

// bearerTransport adds the client's secret to each request.
type bearerTransport struct {
	*http.Transport
	secret string
}

func (i *bearerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if i.secret != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+i.secret)
	}
	return i.Transport.RoundTrip(r)
}

// accessHints maps the part of a node's error before the colon to the flags that fix it.
var accessHints = map[string]string{
	"This node speaks TLS":             "name the authority of its certificate with --doors DIR or --tls-ca FILE",
	"Clients have to say who they are": "name the file of a secret with --doors DIR or --client-secret-file FILE",
}

// explainDenial reports whether a response rejects the client itself, regardless of the request. It returns the
// node's message, with a hint about flags if one applies.
func explainDenial(status int, message string) (reason string, denied bool) {
	summary, _, _ := strings.Cut(message, ":")
	if hint := accessHints[summary]; hint != "" {
		return summary + ": " + hint, true
	}
	return message, status == http.StatusUnauthorized
}
