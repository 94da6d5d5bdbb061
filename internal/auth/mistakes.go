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
	own := s.peers.credential(certificateProtocol)
	if s == previous {
		// A certificate whose issuer's clock is ahead becomes valid without a change of the files.
		if g.isRejected.Load() && own.checkCertificateOf(own, now) == nil {
			g.isRejected.Store(false)
			g.logger.Info("this node's certificate has become valid", "certificate", g.config.CertFile)
		}
		return
	}
	g.checked = s
	if s.clientsErr != nil {
		g.logger.Error("the clients file is valid only if its CR characters do not end lines, so clients may be missing; correct the file", "error", s.clientsErr)
	}
	if own == nil {
		g.isRejected.Store(false)
		return
	}
	err := own.checkCertificateOf(own, now)
	if g.isRejected.Store(err != nil); err != nil {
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

// Fault describes a fault of the node's files that the operator must repair, as a predicate such as "has …". It returns
// "" if there is none. The text reveals nothing about their contents.
func (g *Guard) Fault() string {
	switch {
	case g == nil:
	case g.cannotReload.Load():
		return "cannot load its certificate, secret or clients file, and keeps using the previous ones"
	case g.isRejected.Load():
		return "has a certificate that is not valid under its CA file, so peers reject its new connections"
	}
	return ""
}

// Warnings describes the likely mistakes in the node's files.
func (g *Guard) Warnings() []string {
	if g == nil || g.current.Load().clientsErr == nil {
		return nil
	}
	return []string{"the clients file has CR characters that do not end lines, so clients may be missing"}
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
