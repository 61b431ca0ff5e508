package operate

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Health says whether a broker can do its work.
type Health struct {
	Broker   string               `json:"broker"`
	Member   string               `json:"member,omitempty"` // its address in a replicated store
	Healthy  bool                 `json:"healthy"`
	Problems manage.List[Problem] `json:"problems"`
	// Warnings are about a slow store, the members of a replicated one, and a slave's invalid file.
	// The broker stays healthy.
	Warnings []string `json:"warnings,omitempty"`
}

// Problem is a part of a broker that is down.
type Problem struct {
	Part string `json:"part"` // "broker", "store", "listener", "login" or "bridge"
	Text string `json:"text"`
}

// HealthOf derives a broker's health from its status.
func HealthOf(s *manage.Status) Health {
	h := Health{Broker: s.Broker}
	if s.Group != nil {
		h.Member = s.Group.Address
	}
	for _, f := range check(s) {
		if f.healthProblem != "" {
			h.Problems = append(h.Problems, Problem{f.Part, f.healthProblem})
		}
		if f.healthWarning != "" {
			h.Warnings = append(h.Warnings, f.healthWarning)
		}
	}
	h.Healthy = len(h.Problems) == 0
	return h
}

const (
	damageText = "a file of the store is damaged, so messages may be unreadable and disk space may" +
		" not be freed"
	damageFix = "stop the broker when convenient and run hopwire repair FILE"
)

// StoreDamage describes the known damage to a broker's store with its fix, or returns "". A member
// of a replicated store needs no repair, because it gets a new copy.
func StoreDamage(s *manage.Status) string {
	if !s.StoreDamaged || s.Group != nil {
		return ""
	}
	return damageText + "; " + damageFix
}

func isStoreFull(s *manage.Status) bool {
	atLimit := s.StoreLimitBytes > 0 && s.StoreBytes >= s.StoreLimitBytes
	return s.StoreFull || atLimit
}

// DiskProblem describes Status.DiskFault, or returns "" if there is nothing to add.
func DiskProblem(s *manage.Status) string {
	f := s.DiskFault
	if f == nil || (s.StoreUnavailable != "" && !f.Withdrawn) {
		return ""
	}
	text := "the disk of " + s.DataFolder
	if s.Database != "" {
		text = "the database"
	}
	since := (time.Duration(f.ForMs) * time.Millisecond).Truncate(time.Second)
	switch {
	case f.State == "recovering":
		text += fmt.Sprintf(" has worked again for %v, and the broker waits to see that this lasts",
			since)
	case f.State == "failing" && f.Work == "writing":
		text += fmt.Sprintf(" has taken no message for %v: %s", since, f.Error)
	case f.State == "failing":
		text += fmt.Sprintf(" has been failing to read for %v: %s", since, f.Error)
	case f.Work == "reading":
		text += fmt.Sprintf(" has finished no read for %v", since)
	default:
		text += fmt.Sprintf(" has finished no write for %v", since)
	}
	if f.Withdrawn {
		text += "; the broker has closed its clients and its links"
	}
	return text
}

// slowStoreWarning names what makes the broker's writes slow, or returns "".
func slowStoreWarning(s *manage.Status) string {
	hasSlowDisk := func(m manage.Member) bool { return m.SlowWriteMs > 0 }
	switch took := writeTime(s.SlowWriteMs); {
	case s.SlowWriteMs == 0, s.StoreUnavailable != "", s.DiskFault != nil:
		return ""
	case s.Database != "":
		return "the database is slow: " + took + "; check its disk, its load and the network to it"
	case s.Group == nil:
		return "the disk of " + s.DataFolder + " is slow: " + took
	case slices.ContainsFunc(s.Group.Members, hasSlowDisk): // that member has a warning of its own
		return ""
	default:
		return "the group is slow: " + took + "; check the members' disks and the network between them"
	}
}

func writeTime(ms int64) string {
	return fmt.Sprint("a write takes ", time.Duration(ms)*time.Millisecond)
}

// isConnected reports whether a bridge in either direction links the broker to a peer.
func isConnected(s *manage.Status, peer string) bool {
	return slices.ContainsFunc(s.Bridges, func(b manage.Bridge) bool {
		return b.Peer == peer && b.State == bridge.Running.String()
	}) || slices.ContainsFunc(s.Incoming, func(in manage.Incoming) bool {
		return in.Peer == peer && !in.Away
	})
}

func gaveUp(r manage.ReasonCount) bool { return r.Reason == string(message.GaveUp) }
