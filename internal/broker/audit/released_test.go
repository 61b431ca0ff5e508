package audit

import (
	"encoding/base64"
	"testing"

	"hopwire/internal/domain/message"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestADigestKeepsItsBytes(t *testing.T) {
	var d Digest
	producer := message.ProducerID{Connection: "ID:P-1", Session: 1, Value: 7771246287583743987}
	d.Add(&message.MessageID{Producer: producer, Sequence: 1}, "config", 1)
	if got := base64.StdEncoding.EncodeToString(d.Encode()[1]); got != "5ox4Y5e6JBQAAAAAAAAAAg==" {
		t.Errorf("encoded as %s", got)
	}
}
