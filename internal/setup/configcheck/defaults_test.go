package configcheck

import (
	"strings"
	"testing"
)

func TestTheNotesNameWhatAFileDoesByDefault(t *testing.T) {
	const logins = `<plugins><simpleAuthenticationPlugin><users><authenticationUser username="u"` +
		` password="p" groups="g"/></users></simpleAuthenticationPlugin></plugins>`
	const stomp = `<transportConnectors><transportConnector uri="stomp://127.0.0.1:61613"/>` +
		`</transportConnectors>`
	populates := `populateJMSXUserID="true"`
	decided := windowed("a", "")
	decided.inside = strings.Replace(decided.inside, "<policyEntry ",
		`<policyEntry sendReusedIdToDLQ="false" `, 1)
	leased := windowed("a", "", to("b", duplex))
	leased.inside = strings.Replace(leased.inside, "<policyEntry ",
		`<policyEntry networkGroupLease="0" `, 1)
	for step, c := range map[string]struct{ affected, unaffected testBroker }{
		"name the bridges' group in peerGroups": {
			testBroker{name: "a", attributes: populates, inside: logins},
			testBroker{name: "a", attributes: populates + ` peerGroups="g"`, inside: logins}},
		`set sendReusedIdToDLQ="false"`: {windowed("a", ""), decided},
		"persistent:false":              {testBroker{name: "a", inside: stomp}, a()},
		`set schedulerSupport="false"`: {a(),
			testBroker{name: "a", attributes: `schedulerSupport="true"`}},
		"hopwire retire NAME":       {a(to("b", duplex)), a(to("b", duplex+` inDoubtTimeout="1000"`))},
		"allow one redelivery":      {a(to("b", duplex)), a()},
		`set networkGroupLease="0"`: {a(to("b", duplex)), leased},
	} {
		hasStep := func(brokers ...testBroker) (string, bool) {
			for _, note := range checkNetwork(t, false, brokers...).Notes {
				if strings.Contains(note, step) {
					return note, true
				}
			}
			return "", false
		}
		if _, found := hasStep(c.affected); !found {
			t.Errorf("no note says %q", step)
		}
		if note, found := hasStep(c.unaffected); found {
			t.Errorf("a file that is not affected gets the note %q", note)
		}
		c.unaffected.name = "other"
		if note, _ := hasStep(c.unaffected, c.affected); !strings.HasSuffix(note, "concerns 2.xml.") {
			t.Errorf("of two files, the note is %q", note)
		}
	}
}
