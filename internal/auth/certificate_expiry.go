package auth

import (
	"context"
	"log/slog"
	"time"
)

const day = 24 * time.Hour

// Thresholds for the remaining validity of a certificate.
const (
	// ExpiryWarningPeriod is how long before its certificate expires a node starts to log warnings.
	ExpiryWarningPeriod = 30 * day
	// expiryErrorThreshold is how long before a certificate expires the log messages about it change from warnings to
	// errors.
	expiryErrorThreshold = 7 * day
)

// CertificateExpiry returns the expiry time of the certificate shown to clients, or the zero time if there is none.
func (g *Guard) CertificateExpiry() (end time.Time) {
	if g != nil {
		if s := g.current.Load().server; s != nil && s.certificate.Leaf != nil {
			end = s.certificate.Leaf.NotAfter
		}
	}
	return end
}

// IsRenewalOverdue reports whether the certificate shown to clients has expired, or expires within 14 days. For a
// short-lived certificate, which is presumably renewed automatically, the limit is a sixth of its validity.
func (g *Guard) IsRenewalOverdue(now time.Time) bool {
	if g == nil {
		return false
	}
	s := g.current.Load().server
	if s == nil || s.certificate.Leaf == nil {
		return false
	}
	leaf := s.certificate.Leaf
	return leaf.NotAfter.Sub(now) < min(14*day, leaf.NotAfter.Sub(leaf.NotBefore)/6)
}

// logCertificateExpiry logs once a day that the certificate is about to expire or has expired. The certificate stays in
// use, because some clients may still accept it.
func (g *Guard) logCertificateExpiry(now time.Time) {
	end := g.CertificateExpiry()
	left := end.Sub(now)
	if end.IsZero() || left > ExpiryWarningPeriod || now.Before(g.nextExpiryWarning) {
		return
	}
	g.nextExpiryWarning = now.Add(day - (ExpiryWarningPeriod-left)%day)
	level := slog.LevelWarn
	if left <= expiryErrorThreshold {
		level = slog.LevelError
	}
	g.logger.Log(context.Background(), level, "this node's certificate expires soon or has expired; renew it", "end", end.Format(time.RFC3339))
}
