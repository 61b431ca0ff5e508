// Package iplist decides by IP address who may connect, as ActiveMQ's RemoteAddressConnectorPolicy
// does. It reads no file. Its values never change, so they are safe for concurrent use.
package iplist

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Policy is the pair of lists of one connector. A nil *Policy admits everybody.
type Policy struct {
	Allow *Set // nil allows every address, and an empty set none
	Deny  *Set // wins over Allow; may be nil
}

// Admits reports whether a client at an address may connect. An IPv4 address counts as such even
// if a socket for both families reports it in IPv6's form.
func (p *Policy) Admits(a netip.Addr) bool {
	if p == nil {
		return true
	}
	a = a.Unmap().WithZone("")
	isAllowed := p.Allow == nil || p.Allow.contains(a)
	return a.IsValid() && isAllowed && !p.Deny.contains(a)
}

// Set is a set of IPv4 and IPv6 addresses.
type Set struct {
	blocks []netip.Prefix // sorted and disjoint
}

// NewSet returns the union of some blocks.
func NewSet(blocks []netip.Prefix) *Set {
	sorted := make([]netip.Prefix, len(blocks))
	for i, b := range blocks {
		sorted[i] = b.Masked()
	}
	slices.SortFunc(sorted, netip.Prefix.Compare)
	s := &Set{}
	for _, b := range sorted {
		// Two blocks are disjoint or nested, and the wider one is sorted first.
		if n := len(s.blocks); n == 0 || !s.blocks[n-1].Overlaps(b) {
			s.blocks = append(s.blocks, b)
		}
	}
	return s
}

func (s *Set) contains(a netip.Addr) bool {
	if s == nil {
		return false
	}
	i, isStart := slices.BinarySearchFunc(s.blocks, a, func(b netip.Prefix, a netip.Addr) int {
		return b.Addr().Compare(a)
	})
	return isStart || (i > 0 && s.blocks[i-1].Contains(a))
}

// Form says how an entry of a list is written.
type Form uint8

// The forms.
const (
	Invalid Form = iota
	CIDR
	// Extended is an address without a prefix length, or an IPv4-mapped block with a length in IPv6's
	// terms. The meaning of both is clear, but ActiveMQ skips them.
	Extended
)

// mappedBits is the length of ::ffff:0:0/96, the block of IPv4-mapped addresses.
const mappedBits = 96

// Parse reads one entry of a list.
func Parse(entry string) (netip.Prefix, Form) {
	host, length, hasLength := strings.Cut(entry, "/")
	written, err := netip.ParseAddr(withoutLeadingZeros(strings.TrimSpace(host)))
	if err != nil {
		return netip.Prefix{}, Invalid
	}
	a := written.Unmap().WithZone("")
	if !hasLength {
		return netip.PrefixFrom(a, a.BitLen()), Extended
	}
	bits, err := strconv.Atoi(length)
	form := CIDR
	if written.Is4In6() && bits >= mappedBits {
		bits -= mappedBits
		form = Extended
	}
	if err != nil || bits < 0 || bits > a.BitLen() {
		return netip.Prefix{}, Invalid
	}
	return netip.PrefixFrom(a, bits), form
}

// withoutLeadingZeros rewrites an IPv4 address such as 010.000.000.001, which Java reads as decimal
// and Go refuses.
func withoutLeadingZeros(host string) string {
	if strings.Contains(host, ":") {
		return host
	}
	parts := strings.Split(host, ".")
	for i, part := range parts {
		for len(part) > 1 && part[0] == '0' {
			part = part[1:]
		}
		parts[i] = part
	}
	return strings.Join(parts, ".")
}
