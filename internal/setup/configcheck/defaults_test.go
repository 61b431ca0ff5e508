package configcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestTheNotesNameWhatAFileDoesByDefault(t *testing.T) {
	const logins = `<plugins><simpleAuthenticationPlugin><users><authenticationUser username="u"` +
		` password="p" groups="g"/></users></simpleAuthenticationPlugin></plugins>`
	const stomp = `<transportConnectors><transportConnector uri="stomp://127.0.0.1:61613"/>` +
		`</transportConnectors>`
	guarded := testBroker{name: "a", inside: strings.Replace(logins, "</plugins>",
		`<authorizationPlugin><map><authorizationMap/></map></authorizationPlugin></plugins>`, 1)}
	open := testBroker{name: "a", inside: logins}
	populates := `populateJMSXUserID="true"`
	decided := windowed("a", "")
	decided.inside = strings.Replace(decided.inside, "<policyEntry ",
		`<policyEntry sendReusedIdToDLQ="false" `, 1)
	leased := windowed("a", "", to("b", duplex))
	leased.inside = strings.Replace(leased.inside, "<policyEntry ",
		`<policyEntry networkGroupLease="0" `, 1)
	for step, c := range map[string]struct{ affected, unaffected testBroker }{
		"the role hopwire-monitor": {guarded, open},
		"withdraw a permission":    {guarded, open},
		"start with --http-users":  {open, a()},
		"wait up to 5 s":           {a(to("b", duplex+` inDoubtTimeout="1000"`)), a()},
		"name the bridges' group in peerGroups": {
			testBroker{name: "a", attributes: populates, inside: logins},
			testBroker{name: "a", attributes: populates + ` peerGroups="g"`, inside: logins}},
		`set sendReusedIdToDLQ="false"`: {windowed("a", ""), decided},
		"by its id first":               {testBroker{name: "a", inside: stomp}, a()},
		"persistent:false":              {testBroker{name: "a", inside: stomp}, a()},
		`set schedulerSupport="false"`: {a(),
			testBroker{name: "a", attributes: `schedulerSupport="true"`}},
		"hopwire retire NAME":       {a(to("b", duplex)), a(to("b", duplex+` inDoubtTimeout="1000"`))},
		"with flagged repeats":      {a(to("b", duplex)), a()},
		"with --clients=own-broker": {a(to("b", duplex)), leased},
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

// notesBeside returns the notes for a configuration whose directory has one more file.
func notesBeside(t *testing.T, beans, name, content string) string {
	t.Helper()
	dir := t.TempDir()
	path := filepath.Join(dir, "activemq.xml")
	must.OK(t, os.WriteFile(path, []byte(`<beans xmlns="http://www.springframework.org/schema/beans">`+
		beans+`<broker xmlns="http://activemq.apache.org/schema/core" persistent="false"/></beans>`),
		0o600))
	must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	file := Read(path, Options{Defines: map[string]string{"activemq.conf": dir}})
	return strings.Join(must.Get(Check([]*File{file}, nil))(t).Notes, "\n")
}

func TestANoteNamesJolokiasPolicyOnlyIfThereIsOne(t *testing.T) {
	for name, want := range map[string]bool{"jolokia-access.xml": true, "other.xml": false} {
		if notes := notesBeside(t, "", name, "<restrict/>"); strings.Contains(notes, "Jolokia") != want {
			t.Errorf("beside %s, the notes are %q", name, notes)
		}
	}
}

func TestANoteNamesAFileEncodingOnlyIfItIsRareAndChangesAValue(t *testing.T) {
	for _, c := range []struct {
		encoding, value string
		want            bool
	}{
		{"windows-1252", "\x80", true},
		{"windows-1252", "ascii", false},
		{"ISO-8859-1", "\xe9", false},
		{"UTF-8", "é", false},
	} {
		bean := `<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">` +
			`<property name="location" value="file:${activemq.conf}/p.properties"/>` +
			`<property name="fileEncoding" value="` + c.encoding + `"/></bean>`
		notes := notesBeside(t, bean, "p.properties", "name="+c.value)
		if strings.Contains(notes, "remove fileEncoding") != c.want {
			t.Errorf("with %q in %s, the notes are %q", c.value, c.encoding, notes)
		}
	}
}
