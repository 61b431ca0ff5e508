package messaging

import (
	"cmp"
	"strings"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
)

// scopeFlags make hopwire browse read more than the waiting messages. Only a broker's management
// can do that.
type scopeFlags struct {
	Consumed bool `xor:"scope" help:"@browseConsumed"`
	Anywhere bool `xor:"scope" help:"@browseAnywhere"`
}

func (f *scopeFlags) hasScope() bool { return f.Consumed || f.Anywhere }

// noun names what a summary counts.
func (f *scopeFlags) noun() string {
	if f.Consumed {
		return "consumed message"
	}
	return "message"
}

// withIDs narrows a selector to the messages with some ids. ids may be nil.
func withIDs(selector string, ids []string) string {
	if ids == nil {
		return selector
	}
	var quoted []string
	for _, id := range ids {
		quoted = append(quoted, "'"+strings.ReplaceAll(id, "'", "''")+"'")
	}
	hasID := "JMSMessageID IN (" + strings.Join(quoted, ", ") + ")"
	if strings.TrimSpace(selector) == "" {
		return hasID
	}
	return "(" + selector + ") AND " + hasID
}

func (m *managedBrowse) request(queue, selector string, filter operate.MessageFilter,
) allbrokers.SearchRequest {
	return allbrokers.SearchRequest{OnlyLocal: !m.AllBrokers, Anywhere: m.Anywhere,
		Queue: queue, Selector: selector, MessageFilter: filter,
		Consumed: m.Consumed}
}

// addWhereabouts adds the lines that say what has become of a message of a queue.
func (m *managedBrowse) addWhereabouts(text *messageText, queue string, x *export.Shown) {
	state := "waiting"
	switch {
	case x.Consumed != nil:
		state = "consumed"
	case x.Destination != queue:
		state = "dead letter in " + x.Destination
	}
	if m.Anywhere {
		text.add("header", "State", safeText(state))
	}
	if c := x.Consumed; c != nil {
		text.add("header", "ConsumedAt", safeText(export.FormatTime(time.UnixMilli(c.AtMs))))
		text.add("header", "ConsumedOn", safeText(c.Broker))
		text.add("header", "ConsumedBy", safeText(cmp.Or(c.ClientID, "an unknown client")))
	}
}

// noteNotConsumed tells an operator who has found no consumed message where else it may be.
func (m *managedBrowse) noteNotConsumed(found int) {
	if m.Consumed && found == 0 && (m.Filters() || m.selector() != "") {
		terminal.Fprintln(m.streams.Err, "hopwire: to find it also if it still waits or is a dead"+
			" letter, use --anywhere in place of --consumed")
	}
}
