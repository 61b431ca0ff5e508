package topology

import (
	"fmt"
	"slices"

	"hopwire/internal/config"
)

// Dial is an address of a bridge, with the listener that it leads to.
type Dial struct {
	URI      *config.URI
	Peer     *config.Broker
	Listener *config.Transport

	hasKey bool // the bridge has a key store
}

// dialsTo returns the addresses of a link that lead to a known listener of one member.
func dialsTo(members []Member, peer int, l config.Link, hasKey bool) (out []Dial) {
	for _, p := range l.Peers {
		if !slices.Contains(resolveLink(config.Link{Peers: []config.Peer{p}}, members), peer) {
			continue
		}
		d := Dial{URI: p.URI, Peer: members[peer].Broker, hasKey: hasKey}
		for _, t := range d.Peer.Transports {
			// Of listeners that share a port on different addresses, one that fits is assumed.
			if t.URI.Port == p.URI.Port && (d.Listener == nil || !d.fits()) {
				d.Listener = t
			}
		}
		if d.Listener != nil {
			out = append(out, d)
		}
	}
	return out
}

func (d Dial) fits() bool {
	text, _ := d.Mismatch()
	return text == ""
}

// Mismatch says why the two sides' protocols or TLS settings exclude each other, and what to do.
// text is "" if they do not.
func (d Dial) Mismatch() (text, fix string) {
	to := d.Listener.URI
	listener := fmt.Sprintf("connector %s of broker %s", d.Listener.Name, d.Peer.Name)
	switch {
	case !to.IsOpenWire():
		return fmt.Sprintf("%s is the port of %s, which serves %s", d.URI, listener, to.Scheme),
			"use the port of an OpenWire connector"
	case d.URI.Encrypted() && !to.Encrypted():
		return fmt.Sprintf("%s uses TLS, but %s is plain %s", d.URI, listener, to.Scheme),
			"use ssl on both sides, or tcp on both"
	case !d.URI.Encrypted() && to.Encrypted():
		return fmt.Sprintf("%s is plain text, but %s requires TLS", d.URI, listener),
			"change the address to ssl://"
	case to.Encrypted() && to.TLS().NeedClientAuth && !d.hasKey:
		return listener + " has needClientAuth, but this bridge has no key store",
			"set keyStore in <sslContext>"
	}
	return "", ""
}
