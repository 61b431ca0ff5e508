package websocket

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

const originsOption = "websocket.allowedOrigins"

// Origins are the web sites whose pages may connect. The zero value is that of a connector without
// the option.
type Origins struct {
	listed []origin
	all    bool
}

// origin is a web site, or a pattern for several.
type origin struct {
	scheme, port string // in a pattern "" is any
	host         string // in a pattern, "*.example.com" is any host below that domain
}

var defaultPorts = map[string]string{"http": "80", "https": "443"}

// OriginsOf parses the option websocket.allowedOrigins.
func OriginsOf(o transport.Options) (Origins, error) {
	var out Origins
	list, set := o.Protocol[originsOption]
	if !set {
		return out, nil
	}
	for text := range strings.SplitSeq(list, ",") {
		if text = strings.TrimSpace(text); text == "*" {
			out.all = true
			continue
		}
		site, ok := parseOrigin(text)
		if !ok || strings.ContainsAny(strings.TrimPrefix(site.host, "*."), "*;") {
			return out, advice.Add(message.Errorf(message.Protocol, "option %s: %.80q is not a web site",
				originsOption, text), "write it like https://shop.example.com or *.example.com")
		}
		out.listed = append(out.listed, site)
	}
	return out, nil
}

// parseOrigin parses [scheme://]host[:port]. A scheme implies its default port.
func parseOrigin(text string) (origin, bool) {
	if text = strings.ToLower(text); !strings.Contains(text, "://") {
		text = "//" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil || u.RawQuery != "" ||
		u.Path != "" && u.Path != "/" {
		return origin{}, false
	}
	port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
	return origin{scheme: u.Scheme, host: u.Hostname(), port: port}, true
}

func (p origin) matches(site origin) bool {
	domain, below := strings.CutPrefix(p.host, "*")
	return (p.scheme == "" || p.scheme == site.scheme) && (p.port == "" || p.port == site.port) &&
		(p.host == site.host || below && strings.HasSuffix(site.host, domain))
}

// request is what an upgrade request says about the page that has made it.
type request struct {
	origin, host, userAgent string // the headers
	isTLS, hasCertificate   bool
}

// isBrowser reports whether a browser has made the request. Every browser calls itself Mozilla, and
// a page cannot change the headers of a WebSocket. Any other client can send whatever origin it
// likes, or none, so refusing its origin would protect nothing.
func (r request) isBrowser() bool { return strings.Contains(r.userAgent, "Mozilla") }

// check decides about a request. An error refuses it. A foreign page may connect, but its login
// must have a password that the broker checks.
func (o Origins) check(r request) (isForeign bool, err error) {
	if r.origin == "" || o.all { // without the header it is no browser
		return false, nil
	}
	site, isSite := parseOrigin(r.origin)
	isSite = isSite && r.origin != "null" // that of a local file or a sandbox
	isListed := slices.ContainsFunc(o.listed, func(p origin) bool { return p.matches(site) })
	switch {
	case isSite && isListed:
		return false, nil
	case isSite && !r.isBrowser() && r.hasDialled(site): // Paho and other libraries send this origin.
		return false, nil
	case o.listed != nil:
	case !r.isBrowser(), isSite && (isLoopback(site.host) || r.isOwn(site)):
		return false, nil
	case !r.hasCertificate: // a browser presents its certificate for any page
		return true, nil
	}
	return false, fmt.Errorf("pages of %.80q may not connect; if they should, add that site to the"+
		" connector's option %s", r.origin, originsOption)
}

// hasDialled reports whether the client has connected to the host of a site.
func (r request) hasDialled(site origin) bool {
	dialled, ok := parseOrigin(r.host)
	return ok && dialled.host == site.host
}

// isOwn reports whether a page is on the broker's host. Any site can point its own name at the
// broker's address, so a name needs proof. With TLS, the browser has checked the name against the
// broker's certificate.
func (r request) isOwn(site origin) bool {
	_, err := netip.ParseAddr(site.host)
	return r.hasDialled(site) && (err == nil || r.isTLS || isMachineName(site.host))
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return (err == nil && address.IsLoopback()) || host == "localhost" ||
		strings.HasSuffix(host, ".localhost")
}

func isMachineName(host string) bool {
	name, _ := os.Hostname()
	short, _, _ := strings.Cut(name, ".")
	return strings.EqualFold(host, name) || strings.EqualFold(host, short)
}
