package admin

import (
	"fmt"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// Limit is a limit that an operator can change. Its value is the name in activemq.xml.
type Limit string

// The limits. MemoryLimit is that of one destination, and the others are the broker's.
const (
	MemoryLimit Limit = "memoryLimit"
	MemoryUsage Limit = "memoryUsage"
	StoreUsage  Limit = "storeUsage"
	TempUsage   Limit = "tempUsage"
)

// SetLimit changes a limit until the broker stops. name is the destination of a MemoryLimit. A
// lower limit drops no message: producers are blocked until the usage has fallen below it.
func (a *Admin) SetLimit(limit Limit, name message.Destination, bytes int64, by string) error {
	if bytes < 0 || bytes == 0 && limit != MemoryLimit {
		return message.Errorf(message.IllegalState, "%s must be a positive number of bytes", limit)
	}
	switch limit {
	case MemoryLimit:
		d := a.dests.Find(name)
		if d == nil {
			return a.dests.NotFound(name)
		}
		d.Usage.SetLimit(bytes)
	case MemoryUsage:
		a.dests.SetMemoryLimit(bytes)
	case StoreUsage:
		a.ingress.SetStoreLimit(bytes)
	case TempUsage:
		a.dests.Temp.SetLimit(bytes)
	default:
		return message.Errorf(message.IllegalState, "unknown limit %.40q", limit)
	}
	a.ingress.SpaceFreed()
	a.rt.Emit(event.Event{Kind: event.AdminAction, Dest: name, By: by,
		Text: fmt.Sprintf("set %s to %d bytes until the next start", limit, bytes)})
	return nil
}

// ResetStatistics sets the totals of a destination to 0, or those of the broker if name is zero.
func (a *Admin) ResetStatistics(name message.Destination, by string) error {
	switch d := a.dests.Find(name); {
	case name.IsZero():
		a.rt.ResetCounts()
	case d == nil:
		return a.dests.NotFound(name)
	default:
		d.ResetCounts()
	}
	a.rt.Emit(event.Event{Kind: event.AdminAction, Dest: name, By: by, Text: "reset the statistics"})
	return nil
}
