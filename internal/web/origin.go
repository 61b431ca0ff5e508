package web

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// trust limits the permissions of a request, given the page that may have caused it.
type trust int

const (
	foreign  trust = iota // a page of another site has sent it
	unproven              // a link or an image on another site may have: it may only read
	trusted               // the console or a program has sent it
)

// trustOf protects against cross-site request forgery. A browser adds a saved login to any request,
// and a GET can change something in Jolokia and /api/message.
//
// Browsers say in Sec-Fetch-Site where a request comes from, but only to HTTPS and loopback
// addresses. To others they send Origin, except with a GET from a link or an image, where the page
// can also suppress Referer. Such a request differs from a script's only in its User-Agent, which a
// page cannot change without a CORS preflight.
func (s *Server) trustOf(r *http.Request) trust {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "":
	case "same-origin":
		return trusted
	case "none": // typed, or a link in another program
		return unproven
	default:
		if r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document" &&
			!strings.HasPrefix(r.URL.Path, "/api/") {
			return unproven // a link to the console
		}
		return foreign
	}
	origin, referer := r.Header.Get("Origin"), r.Referer()
	switch {
	case origin != "" && s.acceptsOrigin(r, origin):
		return trusted
	case origin != "":
		return foreign
	case isBrowser(r), referer != "" && !s.acceptsOrigin(r, referer):
		return unproven
	}
	return trusted
}

// acceptsOrigin reports whether an origin is this server. A program may also name localhost or
// another port, because ActiveMQ's Jolokia demands such an Origin. In a browser, those are other
// sites.
func (s *Server) acceptsOrigin(r *http.Request, origin string) bool {
	if !strings.Contains(origin, "://") {
		origin = "//" + origin // scripts also send a bare host
	}
	u, err := url.Parse(origin)
	if err != nil || u.Host == "" {
		return false
	}
	if strings.EqualFold(u.Host, r.Host) || s.isListed(u.Hostname()) {
		return true
	}
	name := u.Hostname()
	ip, _ := netip.ParseAddr(name)
	return !isBrowser(r) && (strings.EqualFold(name, hostOf(r)) || s.isMachine(name) ||
		ip.IsLoopback() || ip.IsUnspecified())
}

// isBrowser looks for the name of a browser's engine. "Mozilla" would also match PowerShell.
func isBrowser(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Gecko", "WebKit", "Trident"}, func(engine string) bool {
		return strings.Contains(r.UserAgent(), engine)
	})
}

// hostOf returns the name in a request's Host.
func hostOf(r *http.Request) string { return (&url.URL{Host: r.Host}).Hostname() }

// isListed reports whether a name is one of Options.Hosts.
func (s *Server) isListed(name string) bool {
	return slices.ContainsFunc(s.options.Hosts, func(h string) bool {
		return strings.EqualFold(h, name)
	})
}

// isMachine reports whether a name stands for this machine whatever a foreign DNS server says.
func (s *Server) isMachine(name string) bool {
	name = strings.TrimSuffix(strings.ToLower(name), ".")
	return name == "localhost" || strings.HasSuffix(name, ".localhost") ||
		strings.EqualFold(name, cmp.Or(s.machine, "localhost"))
}

// isLocal reports whether a request comes from this machine, and not through a proxy. After DNS
// rebinding, a foreign page's requests come from this machine too, but have its own name as Host.
func (s *Server) isLocal(r *http.Request) bool {
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip"} {
		if r.Header[name] != nil {
			return false
		}
	}
	_, err := netip.ParseAddr(hostOf(r))
	return addressOf(r.RemoteAddr).IsLoopback() &&
		(err == nil || r.Host == "" || s.isMachine(hostOf(r)))
}
