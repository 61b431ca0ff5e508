package replicated

import (
	"context"
	"encoding/json"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/replicated/member"
)

// The age of each member's copy outlasts a restart in a file. It decides nothing, so an error only
// makes a copy seem older, or leaves its age unknown.

// currentPeriod is how often the file is written.
const currentPeriod = 5 * time.Second

// currentTimes is the content of the file.
type currentTimes struct {
	Group   uint64               `json:"group"`
	Members map[string]time.Time `json:"members"`
}

// timedStatus is a status with the time at which it held.
type timedStatus struct {
	*member.Status
	at time.Time
}

// recordCurrent keeps the file up to date until ctx ends.
func (n *node) recordCurrent(ctx context.Context) error {
	rungroup.Every(ctx, currentPeriod, n.writeCurrent)
	n.writeCurrent()
	return nil
}

func (n *node) writeCurrent() {
	s := n.timed.Load()
	if s == nil || s.Group == 0 {
		return
	}
	times := currentTimes{Group: s.Group, Members: map[string]time.Time{}}
	for i := range s.Members {
		if x := &s.Members[i]; x.IsBehindKnown {
			times.Members[x.Address] = s.at.Add(-x.Behind)
		}
	}
	if text, err := json.Marshal(times); err == nil {
		_ = n.opts.replaceFile(currentName, text)
	}
}

// readCurrent returns when each member of a group last had all confirmed writes, if that is known.
func (o *Options) readCurrent(state member.State) map[string]time.Time {
	var times currentTimes
	text, err := integrity.Read(o.fs(), o.path(currentName))
	if err != nil || json.Unmarshal(text, &times) != nil {
		return nil
	}
	if state.Group == nil || state.Group.ID != times.Group {
		return nil
	}
	return times.Members
}
