package eventlog

import (
	"slices"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// MayQuoteMessage reports whether a field of a line can have a part of a message's content: it has
// a consumer's exception, or comes from a plugin that logs messages.
func MayQuoteMessage(e *operate.Event, field string) bool {
	if field != "what" {
		return false
	}
	switch e.Text {
	case brokerEvents[event.DeadLettered].text, brokerEvents[event.Logged].text:
		return true
	}
	return slices.Contains(e.Fields, operate.Field{Name: "reason", Value: string(message.Poisoned)})
}
