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

// nodeClient is how a command gets into nodes.
type nodeClient struct {
	secret       string
	trust        *tls.Config // nil: nodes are asked without TLS, if no URL says https
	pinned       []byte      // the certificate of the nodes of this environment, DER; nil: none
	ownAddress   string      // address of the node of this environment, which its certificate names
	localAddress string      // where that node is reached from here
}

// addClientFlags adds the settings of commands that ask nodes.
func addClientFlags(command *cobra.Command) {
	addFlags(command, []setting{
		{flag: doorsFlag, usage: "directory with the secret and the authority that a closed store needs, as kvnode doors makes it"},
		{flag: clientSecretFile, usage: "file with the secret that says who asks; CLIENT_SECRET holds the secret itself"},
		{flag: tlsCA, usage: "file with the authority of the nodes' certificates, PEM: they are asked by TLS"},
	})
}

// nodeClient reads how nodes are asked.
func (s settingSource) nodeClient() (*nodeClient, error) {
	if dir, name := s.text(doorsFlag); dir != "" {
		if _, err := os.Stat(dir); err != nil {
			return nil, usageError{fmt.Errorf("%s cannot be used: %w", name, err)}
		}
	}
	v := new(nodeClient)
	v.secret, _ = s.text("client-secret") // no flag has it: a list of processes would show it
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
	if text, err := os.ReadFile(certificate); err == nil { // else the authority is left
		if block, _ := pem.Decode(bytes.TrimPrefix(text, []byte("\ufeff"))); block != nil {
			v.pinned = block.Bytes
		}
	}
	v.trust, err = trustConfig(authorities, certificate)
	return v, err
}

// trustConfig trusts the authorities in a file. Without one it trusts those of the system, and the certificate of the own node.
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

// address takes host:port, or https://host:port.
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

// checkAddress refuses an address that is not host:port; text is what the user wrote.
func checkAddress(address, text string) error {
	if err := httpnode.CheckAddress(address); err != nil {
		return usagef("%w; got %q", err, text)
	}
	return nil
}

const tokenHeader = "X-Causal-Metadata"

// exchange sends a request, and reads at most so many bytes of its answer. An error is a sentence without its subject, the node.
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

// get asks the node at an address for a path, within a time. reason is the error that the node names, if any.
func (v *nodeClient) get(ctx context.Context, address, path string, within time.Duration) (status int, text []byte, reason string, err error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	client := v.httpClient(&http.Transport{DisableKeepAlives: true})
	response, text, err := exchange(ctx, client, http.MethodGet, v.base(address)+path, "", "", 1<<20)
	if err != nil {
		return 0, nil, "", fmt.Errorf("%s %w", address, err)
	}
	var body struct{ Error string }
	_ = json.Unmarshal(text, &body) // what is no answer of a node has no reason
	return response.StatusCode, text, body.Error, nil
}

// base is the URL of the node at an address.
func (v *nodeClient) base(address string) string {
	target := url.URL{Scheme: "http", Host: address} // quotes the zone of an IPv6 address
	if v.trust != nil {
		target.Scheme = "https"
		if v.ownAddress != "" && address == v.localAddress {
			target.Host = v.ownAddress
		}
	}
	return target.String()
}

// httpClient asks nodes over a transport, without the proxy of the environment, and follows nobody elsewhere.
func (v *nodeClient) httpClient(transport *http.Transport) *http.Client {
	if v.trust != nil {
		transport.DialTLSContext = v.dialTLS
	}
	return &http.Client{
		Transport:     &bearerTransport{transport, v.secret},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// dialTLS connects to a node. One that has the very certificate of this environment needs no authority
// to speak for it: so it can be asked after the end of the certificate, and by a name that is not in it.
func (v *nodeClient) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address)                          // the transport has made it
	config := &tls.Config{ServerName: host, InsecureSkipVerify: true} // VerifyConnection does it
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

// bearerTransport says who asks.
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

// accessHints are what this program needs to do what a node says before the colon.
var accessHints = map[string]string{
	"This node speaks TLS":             "name the authority of its certificate with --doors DIR or --tls-ca FILE",
	"Clients have to say who they are": "name the file of a secret with --doors DIR or --client-secret-file FILE",
}

// explainDenial tells whether a node refuses who asks, whatever he asks for, and says what helps.
func explainDenial(status int, message string) (reason string, denied bool) {
	summary, _, _ := strings.Cut(message, ":")
	if hint := accessHints[summary]; hint != "" {
		return summary + ": " + hint, true
	}
	return message, status == http.StatusUnauthorized
}
