package discovery

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/address"
)

// A datagram is GROUP.ActiveMQ-4.alive.%NAME%URI, or the same with dead. ActiveMQ writes localhost
// for each name and acts on none.
const (
	protocol = ".ActiveMQ-4."
	alive    = "alive."
	dead     = "dead."
)

func datagram(group, state, uri string) []byte {
	return []byte(group + protocol + state + "%localhost%" + uri)
}

var hostForm = regexp.MustCompile(`^[\w.:-]{1,253}$`)

// announced reads what follows the protocol's name. Anybody may have sent it: of its URI only
// scheme, host and port are taken.
func announced(text string) (state, peer string, err error) {
	parts := strings.SplitN(text, "%", 3)
	if len(parts) != 3 || parts[0] != alive && parts[0] != dead {
		return "", "", errors.New(`it is neither an "alive" nor a "dead" announcement of an address`)
	}
	a, err := address.Split(parts[2])
	switch {
	case err != nil || !hostForm.MatchString(a.Host) || a.Port == "" || a.Port == "0":
		return "", "", errors.New("its address is not scheme://host:port")
	case a.Scheme != "tcp" && a.Scheme != "nio":
		return "", "", errors.New("bridges support only tcp and nio")
	}
	return parts[0], a.Scheme + "://" + net.JoinHostPort(a.Host, a.Port), nil
}

// roster is who was heard in a group, and when last.
type roster struct {
	group string
	heard map[string]time.Time
	view  View
}

// hear takes one datagram.
func (r *roster) hear(text string, from net.Addr, now time.Time) {
	if err := r.take(text, now); err != nil {
		r.view.refuse(fmt.Sprintf("datagram %.100q from %v: %v", text, from, err))
	}
}

func (r *roster) take(text string, now time.Time) error {
	rest, ours := strings.CutPrefix(text, r.group+protocol)
	if !ours {
		if strings.Contains(text, protocol) {
			return nil // groups share the address
		}
		return errors.New("it is not a broker announcement")
	}
	state, peer, err := announced(rest)
	switch _, known := r.heard[peer]; {
	case err != nil:
		return err
	case state == dead:
		delete(r.heard, peer)
	case !known && len(r.heard) >= MaxPeers:
		return fmt.Errorf("the group has reached the limit of %d brokers", MaxPeers)
	default:
		r.heard[peer] = now
	}
	return nil
}

// since forgets who was not heard since then, and gives the view.
func (r *roster) since(then time.Time) View {
	maps.DeleteFunc(r.heard, func(_ string, at time.Time) bool { return at.Before(then) })
	r.view.Peers = slices.Sorted(maps.Keys(r.heard))
	return r.view
}
