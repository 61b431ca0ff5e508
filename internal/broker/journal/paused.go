package journal

import (
	"fmt"
	"slices"

	"hopwire/internal/store"
)

// A queue that an operator has paused has a record under "failures/paused/DESTINATION", whose
// value is pausedVersion. The pause therefore outlasts a restart and a change of master. Version
// 0.3.0 deletes a record with that prefix, so a pause that it has ended does not come back.
const (
	pausedPrefix  = failuresPrefix + "paused/"
	pausedKey     = pausedPrefix + "%d"
	pausedVersion = 1
)

// SetPaused stops or resumes the deliveries of a queue, and stores that.
func (j *Journal) SetPaused(d *State, paused bool) {
	d.Queue.Suspend(paused)
	j.storePaused(d, paused)
}

func (j *Journal) storePaused(d *State, paused bool) {
	switch key := fmt.Sprintf(pausedKey, d.ID); {
	case !j.rt.Persistent, d.Name.IsTemp():
	case paused:
		j.PutRecord(key, []byte{pausedVersion}, nil)
	default:
		j.DeleteRecord(key)
	}
}

// restorePaused pauses the queue of a record, and reports whether there is one.
func restorePaused(r *store.Record, find func(store.DestID) *State) bool {
	var id store.DestID
	if _, err := fmt.Sscanf(r.Key, pausedKey, &id); err != nil {
		return false
	}
	d := find(id)
	if d == nil || d.Queue == nil || !slices.Equal(r.Value, []byte{pausedVersion}) {
		return false
	}
	d.Queue.Suspend(true)
	return true
}
