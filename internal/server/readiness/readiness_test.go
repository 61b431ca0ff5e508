package readiness

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/config"
	"hopwire/test/kit/must"
)

const (
	simple = `<simpleAuthenticationPlugin><users>
		<authenticationUser username="app" password="first" groups="a,b"/>
		</users></simpleAuthenticationPlugin>`
	modules = `<jaasAuthenticationPlugin configuration="realm"/>`
)

var files = map[string]string{
	"activemq.xml": `<broker xmlns="http://activemq.apache.org/schema/core">
		<destinationPolicy><policyMap><policyEntries>
		<policyEntry queue=">" memoryLimit="1 mb"/></policyEntries></policyMap></destinationPolicy>
		<plugins>LOGIN<authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry queue="orders" read="a,b" write="a"/>
		</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins></broker>`,
	"login.config": `realm { org.apache.activemq.jaas.PropertiesLoginModule required
		org.apache.activemq.jaas.properties.user="users.properties"
		org.apache.activemq.jaas.properties.group="groups.properties"; };`,
	"users.properties":  "app=first\n",
	"groups.properties": "a=app\n",
	"console":           "admin: key, admin\n",
}

// digests returns those of a member whose files have one text in place of another.
func digests(t *testing.T, token, login, old, text string) map[string]string {
	dir := t.TempDir()
	for name, content := range files {
		content = strings.ReplaceAll(strings.Replace(content, "LOGIN", login, 1), old, text)
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	c := must.Get(config.Load(filepath.Join(dir, "activemq.xml"), config.Options{}))(t)
	w := Watch(Sources{Token: token, Web: &config.Web{Users: filepath.Join(dir, "console")},
		Config:         func() (*config.Broker, bool) { return c.Broker(), true },
		CertificateEnd: func() time.Time { return time.Time{} }})
	defer w.Close()
	return w.Current().Digests
}

func differing(a, b map[string]string) string {
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(a)),
		func(name string) bool { return a[name] == b[name] }), ",")
}

func TestEachChangeShowsInItsOwnDigest(t *testing.T) {
	for name, c := range map[string]struct{ token, login, old, text, want string }{
		"layout":              {"t", simple, "\n", "\n\n ", ""},
		"order of groups":     {"t", simple, "a,b", "b,a", ""},
		"password":            {"t", simple, "first", "second", users},
		"password in a file":  {"t", modules, "first", "second", users},
		"group in a file":     {"t", modules, "a=app", "b=app", users},
		"comment in a file":   {"t", modules, "a=app", "# note\na = app", ""},
		"console's password":  {"t", simple, "key,", "other,", httpUsers},
		"right":               {"t", simple, `write="a"`, `write="b"`, perms},
		"policy":              {"t", simple, "1 mb", "2 mb", policies},
		"no token":            {"", simple, "first", "second", ""},
		"no token, in a file": {"", modules, "first", "second", ""},
	} {
		before := digests(t, c.token, c.login, "", "")
		got := differing(before, digests(t, c.token, c.login, c.old, c.text))
		if got != c.want {
			t.Errorf("%s: differing digests = %q, want %q", name, got, c.want)
		}
	}
}

func TestNoDigestCanBeComputedWithoutTheToken(t *testing.T) {
	got := differing(digests(t, "one", simple, "", ""), digests(t, "other", simple, "", ""))
	if want := "HTTP users,policies,rights,users"; got != want {
		t.Errorf("differing digests = %q, want %q", got, want)
	}
}
