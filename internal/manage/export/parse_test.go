package export

import (
	"bytes"
	"strings"
	"testing"
)

// exportOf returns the export of the messages of a file.
func exportOf(t *testing.T, messages []Outgoing) []byte {
	t.Helper()
	var out bytes.Buffer
	for _, m := range messages {
		if err := WriteReceived(&out, m.Message); err != nil {
			t.Fatalf("an accepted message cannot be exported: %v", err)
		}
	}
	return out.Bytes()
}

func FuzzAFileIsRefusedWithItsLineOrSurvivesAnotherExport(f *testing.F) {
	for _, seed := range []string{
		`{"headers":{"JMSPriority":"9","JMSDeliveryMode":"non-persistent","JMSReplyTo":"topic://a",` +
			`"JMSXGroupID":"g","JMSXGroupSeq":"-1","JMSTimestamp":"2026-01-05T09:38:17.004Z",` +
			`"JMSExpiration":"2026-01-05T09:39:17Z","JMSType":"t","JMSCorrelationID":"c"},"text":"é"}`,
		`{"headers":{},"version":1,"properties":{"n":"7","d":"NaN","s":"x"},` +
			`"propertyTypes":{"n":"long","d":"double"},"bodyType":"bytes","bytes":"AAE="}` + "\n\n" +
			`{"headers":{},"bodyType":"object","bytes":"rO0="}`,
		// The map has the int k=1, and the stream the boolean true.
		`{"headers":{},"bodyType":"map","encodedBody":"AAAAAQABawUAAAAB","properties":{"k":"1"},` +
			`"encodedProperties":"AAAAAQABawUAAAAB"}`,
		`{"headers":{},"bodyType":"stream","encodedBody":"AQE="}`,
		`{"headers":{},"bodyType":"text","encodedBody":"AAAAAWE="}`,
		`{"headers":{},"error":"the export ended early"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		messages, err := Parse("file", file)
		if err != nil {
			if messages != nil || !strings.HasPrefix(err.Error(), "file:") {
				t.Fatalf("%d messages, and the error %v", len(messages), err)
			}
			return
		}
		first := exportOf(t, messages)
		again, err := Parse("export", first)
		if err != nil {
			t.Fatalf("%v in %s", err, first)
		}
		if second := exportOf(t, again); !bytes.Equal(first, second) {
			t.Fatalf("the export\n%sbecomes\n%s", first, second)
		}
	})
}
