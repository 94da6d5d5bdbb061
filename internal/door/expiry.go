package door

import (
	"context"
	"log/slog"
	"time"
)

const day = 24 * time.Hour

// Times before the end of a certificate.
const (
	// Soon is when people are warned.
	Soon = 30 * day
	// expiryErrorThreshold is when the warning becomes an error.
	expiryErrorThreshold = 7 * day
)

// Expires is when the certificate for clients ends; the zero value: there is none.
func (d *Door) Expires() (end time.Time) {
	if d != nil {
		if s := d.current.Load().server; s != nil && s.certificate.Leaf != nil {
			end = s.certificate.Leaf.NotAfter
		}
	}
	return end
}

// warnExpiry says that the certificate ends soon, or has: whenever a day less is left. The certificate is
// used all the same, as some clients may still take it.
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
