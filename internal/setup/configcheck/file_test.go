package configcheck

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestAFileIsServedOnlyIfItStartsAndEachChangeIsNamed(t *testing.T) {
	const listener = `<transportConnectors><transportConnector uri="tcp://127.0.0.1:1"/>` +
		`</transportConnectors>`
	const text = `^refused: error: <\w+> contains text, but takes only elements\|$`
	undefined := strings.Replace(listener, ":1", ":${port}", 1)
	for inside, want := range map[string]string{
		`<plugins>@LOGIN_PLUGIN@</plugins>`:                       text,
		`<plugins>{{ login }}<statisticsBrokerPlugin/></plugins>`: text,
		`@PLUGINS@`:                          text,
		`a remark`:                           `^served: risk: <broker> contains loose`,
		`<plugins> <!-- none --> </plugins>`: `^served:$`,

		`<plugins><jaasAuthenticationPlugin/></plugins>`: `^partly served: not served: cannot`,
		`<plugins><authorizationPlugin><map><authorizationMap><authorizationEntries>ENTRIES` +
			`</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`: `^refused`,
		`<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"><pendingQueuePolicy>` +
			`<vmQueueCursor/></pendingQueuePolicy></policyEntry></policyEntries></policyMap>` +
			`</destinationPolicy>`: `^served: differs: <vmQueueCursor> limits only non-persistent`,

		`<plugins>LOGIN<statisticsBrokerPlugin/></plugins>`: text,
		strings.Replace(listener, "/>", "/> -->", 1):        `^served: risk: <transportConnectors> cont`,

		undefined: `^refused: error: placeholder [^|]*\|$`,
		`</broker><import resource="jetty.xml"/><broker brokerName="b">`: `is in Jetty's own format`,
	} {
		if !strings.Contains(inside, "<transportConnectors>") {
			inside = listener + inside
		}
		f := Read("/none/a.xml", Options{
			ReadFile: func(path string) ([]byte, error) {
				if strings.HasSuffix(path, "jetty.xml") {
					return []byte(`<Configure id="Server" class="org.eclipse.jetty.server.Server"/>`), nil
				}
				return []byte(`<beans><broker persistent="false">` + inside + `</broker></beans>`), nil
			}})
		got := string(VerdictOf(f.Findings)) + ":"
		for _, found := range f.Findings {
			got += fmt.Sprintf(" %s: %s|", found.Level, found.Text)
		}
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s:\n%s, want %s", inside, got, want)
		}
	}
}
