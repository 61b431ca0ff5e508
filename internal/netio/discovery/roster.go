package discovery

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"hopwire/internal/netio/address"
)

// A datagram is GROUP.ActiveMQ-4.alive.%NAME%URI, or the same with "dead". ActiveMQ always sends
// localhost as the name, and ignores it.
const (
	protocol = ".ActiveMQ-4."
	alive    = "alive."
	dead     = "dead."
)

func datagram(group, state, uri string) []byte {
	return []byte(group + protocol + state + "%localhost%" + uri)
}

var hostForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[\w.:-]{1,253}$`)
})

// parseAnnouncement parses the text after the protocol's name. The sender is not authenticated, so
// only the URI's scheme, host and port are used.
func parseAnnouncement(text string) (state, peer string, err error) {
	parts := strings.SplitN(text, "%", 3)
	if len(parts) != 3 || parts[0] != alive && parts[0] != dead {
		return "", "", errors.New(`it is neither an "alive" nor a "dead" announcement of an address`)
	}
	a, err := address.Split(parts[2])
	switch {
	case err != nil || !hostForm().MatchString(a.Host) || a.Port == "" || a.Port == "0":
		return "", "", errors.New("its address is not scheme://host:port")
	case !slices.Contains(address.OpenWireSchemes, a.Scheme):
		return "", "", errors.New("bridges support only tcp, nio, ssl and nio+ssl")
	}
	return parts[0], a.Scheme + "://" + net.JoinHostPort(a.Host, a.Port), nil
}

// roster records when each broker of a group last announced itself.
type roster struct {
	group    string
	lastSeen map[string]time.Time
	view     View
}

// record processes one datagram.
func (r *roster) record(text string, from net.Addr, now time.Time) {
	if err := r.apply(text, now); err != nil {
		r.view.refuse(fmt.Sprintf("datagram %.100q from %v: %v", text, from, err))
	}
}

func (r *roster) apply(text string, now time.Time) error {
	rest, ours := strings.CutPrefix(text, r.group+protocol)
	if !ours {
		if strings.Contains(text, protocol) {
			return nil // another group on the same address
		}
		return errors.New("it is not a broker announcement")
	}
	state, peer, err := parseAnnouncement(rest)
	switch _, known := r.lastSeen[peer]; {
	case err != nil:
		return err
	case state == dead:
		delete(r.lastSeen, peer)
	case !known && len(r.lastSeen) >= MaxPeers:
		return fmt.Errorf("the group has reached the limit of %d brokers", MaxPeers)
	default:
		r.lastSeen[peer] = now
	}
	return nil
}

// expire forgets the brokers that have been silent since cutoff, and returns the view.
func (r *roster) expire(cutoff time.Time) View {
	maps.DeleteFunc(r.lastSeen, func(_ string, at time.Time) bool { return at.Before(cutoff) })
	r.view.Peers = slices.Sorted(maps.Keys(r.lastSeen))
	return r.view
}
