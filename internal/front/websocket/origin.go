package websocket

import (
	"cmp"
	"fmt"
	"net/url"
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

// check returns why a request with these Origin and Host headers is refused, or nil.
//
// Without the option every page may connect, as in ActiveMQ: it still needs a password. But a
// browser presents its client certificate for any page, so such a request must come from the
// broker's own host.
func (o Origins) check(header, host string, hasCertificate bool) error {
	if header == "" || o.all || o.listed == nil && !hasCertificate { // no header: not a browser
		return nil
	}
	if site, ok := parseOrigin(header); ok && site.scheme != "" {
		for _, p := range o.listed {
			if p.matches(site) {
				return nil
			}
		}
		if own, ok := parseOrigin(host); ok && o.listed == nil && own.host == site.host {
			return nil
		}
	}
	return fmt.Errorf("pages of %.80q may not connect; if they should, add that site to the"+
		" connector's option %s", header, originsOption)
}
