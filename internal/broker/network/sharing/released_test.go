package sharing

import (
	"slices"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/test/kit/golden"
)

// The literals in this file are what released brokers send and read. Add to them, but do not change
// them; see docs/contributing/bridge-protocol.md.

func TestRoutesKeepTheirBytes(t *testing.T) {
	golden.JSON[route](t, `{"path":["a","b"], "topics":["t.*"], "excluded":["t.x"], "hops":64,
		"limited":true, "members":1, "window":100}`)
}

func TestABorrowerKeepsItsBytes(t *testing.T) {
	golden.JSON[record](t, `{"version":1, "peer":"ID:b", "peerName":"b", "inDoubtTimeout":-1}`)
}

func TestTheKeyOfALoanAndItsRecordKeepTheirBytes(t *testing.T) {
	g := &group{name: "$share/g/jobs"}
	m := &message.Message{Destination: topicNamed("jobs"), ID: message.MessageID{Sequence: 3,
		Producer: message.ProducerID{Connection: "ID:p-1", Session: 1, Value: 2}}}
	const sample = `{"version":1,"time":5,"keys":"rOmok+uYTOunKs4UIAeElg=="}`
	p, valid := parseConsumed("7", []byte(sample))
	if !valid || p.recordKey() != "share-consumed/7" || p.time != 5 ||
		!slices.Equal(p.keys, []loanKey{g.keyOfLoan(m)}) {
		t.Errorf("the record is read as %+v, and the key is %s", p,
			encode(keysCommand{Keys: joinKeys([]loanKey{g.keyOfLoan(m)})}))
	}
}
