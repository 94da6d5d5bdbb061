package auth

import (
	"crypto/x509"
	"regexp"
	"time"
)

// placeholder matches the references of shells, Compose, Kubernetes, templates and Windows. It is strict about names, so
// that it does not match the punctuation of a random password.
var placeholder = regexp.MustCompile(`\$\{[A-Za-z_][\w.]*([:?-][^}]*)?\}|\$\(([A-Za-z_/][\w./-]*(\s[^)]*)?|<[^)]+)\)|\{\{ *[\w.][^{}]*\}\}|(^|\s)(\$[A-Z_][A-Z\d_]*|%[A-Z_][A-Z\d_]*%)(\s|$)`)

// HasPlaceholder reports whether text contains a reference such as ${NAME} or $(command), which a shell or a deployment
// tool should have replaced.
func HasPlaceholder(text string) bool { return placeholder.MatchString(text) }

// logMistakes logs the likely mistakes in the current configuration, unless it has done so before. They do not prevent
// loading it, because a node does not know its peers' files.
func (g *Guard) logMistakes(now time.Time) {
	s, previous := g.current.Load(), g.checked
	if s == previous {
		return
	}
	g.checked = s
	if HasPlaceholder(string(g.loaded.secret)) {
		g.logger.Warn("the cluster secret contains an unexpanded ${...}, $(...) or similar reference, so it is easy to guess; replace it with a random secret")
	}
	if s.clientsErr != nil {
		g.logger.Error("the clients file is valid only if its CR characters do not end lines, so clients may be missing; correct the file", "error", s.clientsErr)
	}
	own := s.peers.credential(certificateProtocol)
	if own == nil {
		return
	}
	if err := own.checkCertificateOf(own, now); err != nil {
		g.logger.Error("peers will reject this node's certificate, because it is not valid under the cluster's CA; replace the certificate, or add its CA to the CA file of every node",
			"certificate", g.config.CertFile, "ca", g.config.CAFile, "error", err)
		return
	}
	if previous == nil {
		return
	}
	if old := previous.peers.credential(certificateProtocol); old != nil && old.checkCertificateOf(old, now) == nil && old.checkCertificateOf(own, now) != nil {
		g.logger.Error("peers will reject this node's certificate until they have its new CA; add that CA to the CA file of every node",
			"certificate", g.config.CertFile, "ca", g.config.CAFile)
	}
}

// checkCertificateOf returns the error with which a node that has cred would reject a node that has other.
func (cred *peerCredential) checkCertificateOf(other *peerCredential, now time.Time) (err error) {
	chain := make([]*x509.Certificate, len(other.certificate.Certificate))
	for i, encoded := range other.certificate.Certificate {
		if chain[i], err = x509.ParseCertificate(encoded); err != nil {
			return err
		}
	}
	return cred.check(chain, now)
}
