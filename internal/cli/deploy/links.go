package deploy

import (
	"slices"
	"strings"

	"hopwire/internal/bridge"
	"hopwire/internal/manage"
)

// Hand-written files do not say which hosts must be linked. So a migrated host has joined when it
// has the links again that it had before its steps.

// A link is one of these words, followed by the name of the other broker.
const (
	dialled  = "to "
	accepted = "from "
)

// links returns the bridges that run at the host's broker, in both directions.
func (h *host) links() (all []string) {
	if h.status == nil {
		return nil
	}
	for _, b := range h.status.Bridges {
		switch {
		case b.State != bridge.Running.String():
		case b.Accepted:
			all = append(all, accepted+b.Peer)
		default:
			all = append(all, dialled+b.Peer)
		}
	}
	for _, in := range h.status.Incoming {
		if !in.Away {
			all = append(all, accepted+in.Peer)
		}
	}
	return all
}

// noteLinks notes the links that the host must have again after its steps. If a run was
// interrupted there, the links from before that run count, because it may have broken one.
func (h *host) noteLinks() {
	if h.migrated == nil {
		return
	}
	h.before.links = h.links()
	if begun := h.unfinished(); begun != nil && len(begun.Links) > 0 {
		h.before.links = begun.Links
		h.before.hadJoined = true
	}
}

// waitsForMaster reports whether the host's broker is a slave, and is not opening the store.
func (h *host) waitsForMaster() bool {
	s := h.status
	return s != nil && s.Waits != "" && (s.WaitKind == manage.WaitsForMaster || s.Group != nil)
}

// slavesAmong returns the migrated hosts that wait for this host's store. A master that restarts
// quickly can win the store's lock again. Its slaves have then not tried their new files, and one
// of them may take over with those files when the master is restored.
func (h *host) slavesAmong(hosts []*host) []*host {
	if h.status == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(hosts), func(other *host) bool {
		return other.migrated == nil || !other.waitsForMaster() || !other.sharesStoreWith(h)
	})
}

// notLinkedAgain is notJoined for a migrated host whose broker answers.
func (h *host) notLinkedAgain(all []*host) string {
	serving := h
	if h.waitsForMaster() {
		// A master comes back from its restart as a slave, and a slave runs no bridge. So the links
		// that it had are expected at the new master of its store.
		i := slices.IndexFunc(all, func(other *host) bool {
			return other.status != nil && !other.waitsForMaster() && other.sharesStoreWith(h)
		})
		if i < 0 || len(h.before.links) == 0 {
			return "" // its master is not among the hosts of this run, or it was a slave before
		}
		serving = all[i]
	}
	if serving.status.Waits != "" {
		return serving.status.Waits
	}
	now := serving.links()
	for _, link := range h.before.links {
		i := slices.Index(now, link)
		switch {
		case i >= 0:
			now = slices.Delete(now, i, i+1) // several brokers may have one name
		case strings.HasPrefix(link, dialled) && serving.hasAllItDials():
			// The new files no longer dial that broker.
		default:
			return "its bridge " + link + " does not run again"
		}
	}
	return ""
}

func (h *host) sharesStoreWith(other *host) bool {
	a, b := h.status, other.status
	return a.Broker == b.Broker || (a.LockedAt != "" && a.LockedAt == b.LockedAt)
}

// hasAllItDials reports whether each bridge that the broker's files ask for runs. A connector that
// discovers its peers does not say which bridges it lacks.
func (h *host) hasAllItDials() bool {
	return !slices.ContainsFunc(h.status.Bridges,
		func(b manage.Bridge) bool { return !b.Accepted && b.State != bridge.Running.String() })
}
