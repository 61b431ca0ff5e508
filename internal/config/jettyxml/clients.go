package jettyxml

import (
	"net/netip"
	"slices"
	"strings"

	"hopwire/internal/config/finding"
)

// Clients are the rules of Jetty's InetAccessHandler. The zero value allows every address.
type Clients struct{ included, excluded []addressRange }

type addressRange struct{ first, last netip.Addr }

// Allows reports whether a client's address may use the web server.
func (c Clients) Allows(a netip.Addr) bool {
	has := func(r addressRange) bool { return r.first.Compare(a) <= 0 && a.Compare(r.last) <= 0 }
	return (len(c.included) == 0 || slices.ContainsFunc(c.included, has)) &&
		!slices.ContainsFunc(c.excluded, has)
}

// AreLocal reports whether only loopback addresses are allowed.
func (c Clients) AreLocal() bool {
	return len(c.included) > 0 && !slices.ContainsFunc(c.included, func(r addressRange) bool {
		return !r.first.IsLoopback() || !r.last.IsLoopback()
	})
}

// addAccess records a call of a method of InetAccessHandler. patterns are separated by commas.
func (r *reader) addAccess(method, patterns string, at finding.Pos) {
	list := map[string]*[]addressRange{"include": &r.Clients.included,
		"exclude": &r.Clients.excluded}[method]
	if list == nil {
		return
	}
	if len(splitList(patterns)) == 0 { // ignoring the rule would admit everybody
		r.log.Problem(at, "the addresses to %s cannot be read", method).Fix("write them as values")
	}
	for _, pattern := range splitList(patterns) {
		addresses, valid := parseRange(pattern)
		if !valid {
			r.log.Problem(at, "the address pattern %.100q is not supported", pattern).
				Fix("write an IP address, ADDRESS/BITS or FIRST-LAST")
		}
		*list = append(*list, addresses)
	}
}

func parseRange(pattern string) (_ addressRange, valid bool) {
	if prefix, err := netip.ParsePrefix(pattern); err == nil {
		bytes := prefix.Addr().AsSlice()
		for bit := prefix.Bits(); bit < 8*len(bytes); bit++ {
			bytes[bit/8] |= 0x80 >> (bit % 8)
		}
		last, _ := netip.AddrFromSlice(bytes)
		return addressRange{prefix.Masked().Addr(), last}, true
	}
	from, to, isRange := strings.Cut(strings.Trim(pattern, "[]"), "-")
	if !isRange {
		to = from
	}
	first, _ := netip.ParseAddr(from)
	last, _ := netip.ParseAddr(to)
	return addressRange{first, last}, first.IsValid() && first.BitLen() == last.BitLen()
}
