package security

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestOnlyAPermissionToReadByUserConfines(t *testing.T) {
	m := &Map{Entries: []Entry{{
		Destination: message.Destination{Kind: message.Topic, Name: "m.{user}.>"},
		Read:        Roles{"meters"}, Write: Roles{"staff"}}}}
	meter := &message.Principal{User: "m1", Groups: []string{"meters"}}
	if !m.Confines(meter) || m.Confines(&message.Principal{User: "ann", Groups: []string{"staff"}}) {
		t.Error("want the meter confined, and nobody else")
	}
	m.Entries = append(m.Entries, Entry{Literal: true})
	if m.Confines(meter) {
		t.Error("confined beside an entry that ignores case")
	}
}
