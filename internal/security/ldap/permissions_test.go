package ldap_test

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/security"
	"hopwire/internal/security/ldap"
	"hopwire/internal/setup/settings"
	"hopwire/test/kit/slapd"
	"hopwire/test/kit/wait"
)

func open(t *testing.T, plugin string) (*ldap.Permissions, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "activemq.xml")
	err := os.WriteFile(file, []byte(`<broker xmlns="http://activemq.apache.org/schema/core">`+
		`<plugins>`+plugin+`</plugins></broker>`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(file, config.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return settings.LDAPPermissions(c.Broker().Authorization.LDAP)
}

func load(t *testing.T, plugin string) (m *security.Map, problems string) {
	t.Helper()
	r, err := open(t, plugin)
	if err != nil {
		t.Fatal(err)
	}
	m = r.First(t.Context(), slog.New(slog.DiscardHandler))
	return m, strings.Join(r.Problems(), "")
}

func staffWrites(m *security.Map, kind message.Kind, name string) bool {
	return m.May(&message.Principal{Groups: []string{"staff"}}, access.Write,
		message.Destination{Kind: kind, Name: name})
}

func TestPermissionsAreReadWholeOrNotAtAll(t *testing.T) {
	const n = 1100 // three pages
	directory := slapd.New(t, nil).Start()
	for _, form := range []slapd.Form{slapd.Legacy, slapd.Plain} {
		directory.AddQueues(form, n)
		plugin := directory.Plugin(form, "")
		m, problems := load(t, plugin)
		for i := range n + 1 {
			if staffWrites(m, message.Queue, fmt.Sprint("many.", i)) != (i < n) || problems != "" {
				t.Fatalf("%s: the right to queue %d is wrong: %s", form, i, problems)
			}
		}
		for want, broken := range map[string]string{
			"lift the server's size limit": directory.Plugin(form, `authentication="none"`),
			"Invalid Credentials":          strings.Replace(plugin, `"account"`, `"wrong"`, 1),
			"none of the search bases":     strings.ReplaceAll(plugin, "ou="+string(form), "ou=absent"),
		} {
			m, problems := load(t, broken)
			if !strings.Contains(problems, want) || staffWrites(m, message.Queue, "q") ||
				staffWrites(m, message.TempQueue, "t") {
				t.Errorf("%s: %d entries and %q, want none and %q", form, len(m.Entries), problems, want)
			}
		}
	}
}

func TestWrongAttributesAreFoundWithoutAServer(t *testing.T) {
	const cached, plain = `cachedLDAPAuthorizationMap connectionPassword="p" `,
		`lDAPAuthorizationMap connectionPassword="p" `
	for element, want := range map[string]string{
		`lDAPAuthorizationMap`:                            "connectionPassword is empty",
		cached + `connectionURL="host:389"`:               "connectionURL is not valid",
		cached + `queueSearchBase="queues"`:               "queueSearchBase is not a valid DN",
		cached + `readPermissionGroupSearchFilter="(a=b"`: "is not a valid search filter",
		plain + `topicSearchMatchingFormat="cn=a,dc=b"`:   "does not have {0} exactly once",
	} {
		_, err := open(t, `<authorizationPlugin><map><`+element+`/></map></authorizationPlugin>`)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", element, err, want)
		}
	}
}

func TestAMemberWithoutTheAttributeForItsNameIsReported(t *testing.T) {
	directory := slapd.New(t, nil).Start()
	const missing = `has no attribute \"description\"`
	for more, want := range map[string]string{
		``:                                 "",
		`userNameAttribute="description"`:  "set userNameAttribute",
		`groupNameAttribute="description"`: "set groupNameAttribute",
	} {
		r, err := open(t, directory.Plugin(slapd.ByDN, more))
		if err != nil {
			t.Fatal(err)
		}
		var log wait.Output
		r.First(t.Context(), slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); strings.Contains(got, missing) != (want != "") ||
			!strings.Contains(got, want) {
			t.Errorf("with %s, the log is\n%s", more, got)
		}
	}
}
