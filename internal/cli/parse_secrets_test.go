package cli

import (
	"strings"
	"testing"
)

// expectNoSecret runs a command whose input has a mistake in a password that contains PLANTED.
func expectNoSecret(t *testing.T, input string, args ...string) {
	t.Helper()
	var out strings.Builder
	Main(args, strings.NewReader(""), &out, &out)
	if out.Len() == 0 || strings.Contains(strings.ToUpper(out.String()), "PLANTED") {
		t.Errorf("%s: want a report without the password, got:\n%s", input, &out)
	}
}

func TestNoMistakeInAFileShowsAPartOfAPassword(t *testing.T) {
	t.Parallel()
	users := func(user string) string {
		return `<plugins><simpleAuthenticationPlugin><users>` + user +
			`</users></simpleAuthenticationPlugin></plugins>`
	}
	inXML := []string{"a&PLANTED", "a&PLANTED;", "a<PLANTED", "a<1PLANTED", "a<PLANTED>b",
		"a<PLANTED/>", "a</PLANTED>", "a</PLANTED!", `a"1PLANTED`, `a"PLANTED`, "a${PLANTED}",
		"${PLANTED}a", "a${PLANTED", "a#{PLANTED}", "a#{PLANTED", "#PLANTED", "ENC(PLANTED)"}
	inURI := []string{"a&PLANTED", "a&amp;PLANTED", "a&amp;PLANTED=b", "a,PLANTED", "a)PLANTED",
		"a(PLANTED", "a%PLANTED", "a PLANTED", "a?PLANTED", "a${PLANTED}"}
	for _, c := range []struct {
		element   string
		passwords []string
	}{
		{users(`<authenticationUser username="u" groups="g" password="@"/>`), inXML},
		{users(`<bean xmlns="http://www.springframework.org/schema/beans"
			class="org.apache.activemq.security.AuthenticationUser">
			<property name="username" value="u"/><property name="groups" value="g"/>
			<property name="password"><value>@</value></property></bean>`), inXML},
		{`<networkConnectors><networkConnector uri="static:(tcp://h:1?password=@)"/>
			</networkConnectors>`, inURI},
		{`<networkConnectors><networkConnector uri="static:(tcp://u:@@h:1)"/></networkConnectors>`,
			inURI},
		{`<transportConnectors><transportConnector uri="tcp://127.0.0.1:1?keyStorePassword=@"/>
			</transportConnectors>`, inURI},
	} {
		for _, password := range c.passwords {
			text := "<broker>" + strings.Replace(c.element, "@", password, 1) + "</broker>"
			expectNoSecret(t, text, "check", "--all", simFile(t, "a.xml", text))
		}
	}
}

func TestNoMistakeOnACommandLineShowsAPartOfAPassword(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"send q text --password -PLANTED",
		"send q text --password --PLANTED",
		"send q text --password a PLANTED",
		"send q text --password=a PLANTED",
		"encrypt --password key --input a PLANTED",
		"recover a.xml -D app.password=a PLANTED",
		"recover a.xml app.password=PLANTED",
		"recover a.xml -D app.password:PLANTED",
		"status http://u:PLANTED@127.0.0.1:1",
		"send q text --brokerUrl tcp://127.0.0.1:1?jms.password=a&PLANTED",
		"send q text --brokerUrl tcp://127.0.0.1:1?x=1&jms.password=a,PLANTED",
		"send q text --brokerUrl failover:(tcp://127.0.0.1:1?jms.password=a,PLANTED)",
		"send q text --brokerUrl failover:(tcp://127.0.0.1:1?jms.password=a)PLANTED)",
		"check broker:(tcp://127.0.0.1:1?password=a,PLANTED)",
	} {
		expectNoSecret(t, line, strings.Fields(line)...)
	}
}
