package operate

import "hopwire/internal/base/advice"

// Farewell is what a broker has told a peer just before it ended their link.
type Farewell struct {
	// Cause is "connector", "readOnly" or "store". A reader must ignore one that it does not know.
	Cause     string `json:"cause"`
	Connector string `json:"connector,omitempty"` // the network connector that was stopped
}

// The causes of a Farewell.
const (
	ConnectorStopped = "connector" // an operator has stopped the network connector
	DiskReadOnly     = "readOnly"  // the broker stops, because its disk has become read-only
	StoreFailed      = "store"     // the broker stops, because its store has failed in another way
)

// describe says what has happened to a broker, and the fix. Both are "" for an unknown cause.
func (f *Farewell) describe(broker string) (text, fix string) {
	switch f.Cause {
	case ConnectorStopped:
		return "network connector " + f.Connector + " of " + broker + " has been stopped",
			"run " + startCommand(broker, f.Connector)
	case DiskReadOnly:
		return broker + " has stopped, because its disk has become read-only",
			"repair the file system of " + broker + "'s store, mount it writable, and start " + broker +
				"; " + retireFix(broker)
	case StoreFailed:
		return broker + " has stopped, because its store has failed",
			"remove the cause that the log of " + broker + " names, and start it; " + retireFix(broker)
	}
	return "", ""
}

func retireFix(broker string) string {
	return "if it is gone for good, run hopwire retire " + advice.Argument(broker)
}

// heedFarewell rewords a finding about an absent broker, if that broker has given its reason to one
// of the brokers that report it.
func (m *MergedFinding) heedFarewell(reports []Finding) {
	for i := range reports {
		if reports[i].Farewell == nil {
			continue
		}
		if text, fix := reports[i].Farewell.describe(m.Absent); text != "" {
			m.Text = text + "; " + m.Text
			m.Summary = joinClauses(text, "; ", m.Summary)
			m.Fix = fix
			return
		}
	}
}
