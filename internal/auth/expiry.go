package auth

import (
	"context"
	"log/slog"
	"time"
)

const day = 24 * time.Hour

// Thresholds for the remaining validity of a certificate.
const (
	// Soon is when expiry warnings start.
	Soon = 30 * day
	// expiryErrorThreshold is when the warnings become errors.
	expiryErrorThreshold = 7 * day
)

// Expires returns the expiry time of the certificate shown to clients, or the zero time if there is none.
func (d *Door) Expires() (end time.Time) {
	if d != nil {
		if s := d.current.Load().server; s != nil && s.certificate.Leaf != nil {
			end = s.certificate.Leaf.NotAfter
		}
	}
	return end
}

// warnExpiry logs once a day that the certificate is about to expire or has expired. The certificate stays in use,
// because some clients may still accept it.
func (d *Door) warnExpiry(now time.Time) {
	end := d.Expires()
	left := end.Sub(now)
	if end.IsZero() || left > Soon || now.Before(d.nextExpiryWarning) {
		return
	}
	d.nextExpiryWarning = now.Add(day - (Soon-left)%day)
	level := slog.LevelWarn
	if left <= expiryErrorThreshold {
		level = slog.LevelError
	}
	d.logger.Log(context.Background(), level, "the certificate of this node ends; put a new one in its place", "end", end.Format(time.RFC3339))
}
