package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/netio/tlsconfig"
)

const (
	day = 24 * time.Hour
	// warnBefore is how long before its end a certificate gets a warning.
	warnBefore = 30 * day
	// maxWarnings limits the warnings about one file, because a copy of cacerts has many old entries.
	maxWarnings = 5
)

// Validity is the end of a certificate or revocation list that is in use.
type Validity struct {
	Role     Role
	Path     string
	Subject  string // of a revocation list: its issuer
	NotAfter time.Time

	warnFrom time.Time
}

func validitiesOf(certificates []*x509.Certificate) (out []Validity) {
	for _, c := range certificates {
		out = append(out, Validity{Subject: c.Subject.String(), NotAfter: c.NotAfter,
			warnFrom: c.NotAfter.Add(-warnBefore)})
	}
	return out
}

func validitiesOfKeys(keys []tls.Certificate) []Validity {
	var all []*x509.Certificate
	for _, key := range keys {
		for _, der := range key.Certificate {
			if c, err := x509.ParseCertificate(der); err == nil && !slices.ContainsFunc(all, c.Equal) {
				all = append(all, c)
			}
		}
	}
	return validitiesOf(all)
}

// validitiesOfLists warns only in the last quarter of a list's life, which is often just a week.
func validitiesOfLists(lists []*tlsconfig.RevocationList) (out []Validity) {
	for _, l := range lists {
		if end := l.NextUpdate; !end.IsZero() {
			out = append(out, Validity{Subject: l.Issuer, NotAfter: end,
				warnFrom: end.Add(-min(warnBefore, end.Sub(l.ThisUpdate)/4))})
		}
	}
	return out
}

// Due reports whether the end is near or past.
func (v Validity) Due(now time.Time) bool { return now.After(v.warnFrom) }

// Describe says in one line when the certificate or list expires.
func (v Validity) Describe(now time.Time) string {
	what := fmt.Sprintf("certificate %s in %s %s", strconv.Quote(v.Subject), v.Role, v.Path)
	if v.Role == Revocations {
		what = fmt.Sprintf("the revocation list of %s in %s", strconv.Quote(v.Subject), v.Path)
	}
	date := tlsconfig.Date(v.NotAfter)
	switch left := v.NotAfter.Sub(now); {
	case left < 0:
		return what + " expired on " + date
	case left < day:
		return what + " expires within a day, on " + date
	default:
		return what + " expires in " + plural.Of(int(left.Round(day)/day), "day") + ", on " + date
	}
}

// Validities returns the ends of the key store's certificates and of the revocation lists, and
// those of the trust store that are due. Of the latter it returns the few that end last.
func (c *Context) Validities(now time.Time) (out []Validity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.parts {
		some := slices.Clone(p.validities)
		if p.role == TrustStore {
			some = slices.DeleteFunc(some, func(v Validity) bool { return !v.Due(now) })
			slices.SortStableFunc(some, func(a, b Validity) int { return b.NotAfter.Compare(a.NotAfter) })
			some = some[:min(len(some), maxWarnings)]
		}
		out = append(out, some...)
	}
	return out
}

// Stale returns the errors of the files that have changed and could not be read again.
func (c *Context) Stale() (errs []*Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range c.parts {
		if p.err != nil {
			errs = append(errs, p.err)
		}
	}
	return errs
}
