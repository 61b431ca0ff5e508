package jolokia

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/web/mbean"
)

// lookupTimeout limits the search for the addresses of all host names in <remote>.
const lookupTimeout = 5 * time.Second

// hostName has a letter, so that a mistyped IPv4 address is not taken for a name.
var hostName = regexp.MustCompile(`^[a-z0-9._-]*[a-z][a-z0-9._-]*$`)

// clientRules are the <remote>, <http> and <cors> of a jolokia-access.xml, which judge an HTTP
// request as a whole. The zero value allows everything.
type clientRules struct {
	limitsHosts bool
	ranges      []netip.Prefix
	names       []string

	limitsMethods bool
	methods       []string

	isStrict bool     // <strict-checking/>
	origins  []string // patterns in lower case
}

// lookup has the signature of net.Resolver.LookupNetIP.
type lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)

func (c *clientRules) addRemote(section *policyElement) error {
	c.limitsHosts = true
	for _, e := range section.Children {
		host := strings.ToLower(strings.TrimSpace(e.Text))
		addresses, isRange := parseRange(host)
		switch {
		case e.XMLName.Local != "host" || (!isRange && !hostName.MatchString(host)):
			return fmt.Errorf("<%s>%.60s is no <host> such as 10.0.0.5, 10.0.0.0/16 or a host name",
				e.XMLName.Local, host)
		case isRange:
			c.ranges = append(c.ranges, addresses)
		default:
			c.names = append(c.names, host)
		}
	}
	return nil
}

// parseRange reads ADDRESS, ADDRESS/BITS or ADDRESS/NETMASK. An IPv6 address may be in brackets.
func parseRange(text string) (_ netip.Prefix, ok bool) {
	text = strings.NewReplacer("[", "", "]", "").Replace(text)
	first, suffix, hasSuffix := strings.Cut(text, "/")
	address, err := netip.ParseAddr(first)
	if err != nil {
		return netip.Prefix{}, false
	}
	address = address.Unmap()
	if !hasSuffix {
		return netip.PrefixFrom(address, address.BitLen()), true
	}
	if mask, err := netip.ParseAddr(suffix); err == nil {
		ones, bits := net.IPMask(mask.AsSlice()).Size() // bits is 0 for a mask with gaps
		return netip.PrefixFrom(address, ones), bits == address.BitLen()
	}
	addresses, err := netip.ParsePrefix(address.String() + "/" + suffix)
	return addresses, err == nil
}

func (c *clientRules) addMethods(section *policyElement) error {
	c.limitsMethods = true
	for _, e := range section.Children {
		method := strings.ToUpper(strings.TrimSpace(e.Text))
		if e.XMLName.Local != "method" || (method != http.MethodGet && method != http.MethodPost) {
			return fmt.Errorf("<%s>%.40s is neither the <method> get nor post", e.XMLName.Local, method)
		}
		c.methods = append(c.methods, method)
	}
	return nil
}

func (c *clientRules) addCORS(section *policyElement) error {
	for _, e := range section.Children {
		switch e.XMLName.Local {
		case "allow-origin":
			c.origins = append(c.origins, strings.ToLower(strings.TrimSpace(e.Text)))
		case "strict-checking":
			c.isStrict = true
		case "ignore-scheme": // it turns off a check of Jolokia that Hopwire does not make
		default:
			return fmt.Errorf("<%s> is none of <allow-origin>, <strict-checking> and <ignore-scheme>",
				e.XMLName.Local)
		}
	}
	return nil
}

// check returns an error unless the rules allow an HTTP request.
func (c *clientRules) check(r *http.Request, addressesOf lookup) error {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr) // an invalid address is in no range
	from := remote.Addr().Unmap().WithZone("")
	origin := cmp.Or(r.Header.Get("Origin"), r.Referer())
	switch {
	case !c.allowsHost(r.Context(), from, addressesOf):
		return mbean.Forbidden("<remote> in jolokia-access.xml does not allow the client %s", from)
	case c.limitsMethods && !slices.Contains(c.methods, r.Method):
		return mbean.Forbidden("<http> in jolokia-access.xml does not allow the method %.20s", r.Method)
	case !c.allowsOrigin(origin):
		return mbean.Forbidden("<cors> in jolokia-access.xml does not allow the origin %.200q; send a"+
			" header Origin that matches an <allow-origin>", origin)
	}
	return nil
}

// allowsHost looks up the addresses of the file's names. It does not look up the client's name,
// because the owner of an address can give it any name.
func (c *clientRules) allowsHost(ctx context.Context, from netip.Addr, addressesOf lookup) bool {
	inRange := slices.ContainsFunc(c.ranges, func(p netip.Prefix) bool { return p.Contains(from) })
	isLocalhost := from.IsLoopback() && slices.Contains(c.names, "localhost")
	if !c.limitsHosts || inRange || isLocalhost {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return slices.ContainsFunc(c.names, func(name string) bool {
		addresses, _ := addressesOf(ctx, "ip", name) // a name that is not found allows nobody
		return slices.ContainsFunc(addresses, func(a netip.Addr) bool { return a.Unmap() == from })
	})
}

// allowsOrigin refuses a request only with both <strict-checking/> and <allow-origin>.
//
// Without <strict-checking/>, Jolokia uses the list only to send CORS headers, and Hopwire sends
// none. Without a list, as in ActiveMQ's own file, Jolokia accepts any origin and only demands that
// there is one, against forged requests. Package web refuses those without that demand.
func (c *clientRules) allowsOrigin(origin string) bool {
	if !c.isStrict || len(c.origins) == 0 {
		return true
	}
	origin = strings.ToLower(origin)
	return origin != "" &&
		slices.ContainsFunc(c.origins, func(pattern string) bool { return mbean.Glob(pattern, origin) })
}
