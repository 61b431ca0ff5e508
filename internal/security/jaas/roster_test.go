package jaas

import (
	"fmt"
	"strings"
	"testing"
)

func TestARosterListsTheUsersOfFilesAndAdmitsWhatItCannotList(t *testing.T) {
	const directory = `@LDAPLoginModule sufficient connectionURL="ldap://127.0.0.1:1"
		connectionUsername=admin connectionPassword=s3cret userBase="ou=u" userSearchMatching="(uid={0})"`
	groups := "shop=ann,s3cret-in-the-wrong-file"
	for name, c := range map[string]struct {
		modules string
		files   files
		want    string
	}{
		"passwords": {byPassword, files{"users": "ann=s3cret\nbob=s3cret", "groups": groups},
			"[{PropertiesLoginModule of realm r map[ann:[shop] bob:[]] }]"},
		"certificates": {bySubject, files{"users": "ann=CN=a\nbob=/CN=b.*/", "groups": groups},
			"map[ann:[shop] bob:[]] }]"},
		"Karaf": {karafClass + " required", files{"users.properties": "ann=s3cret,shop"},
			"map[ann:[shop]] }]"},
		"a guest":         {"@GuestLoginModule required", nil, "map[guest:[guests]] it checks no"},
		"a directory":     {directory, nil, "map[] its users and groups are in an LDAP directory"},
		"a missing file":  {byPassword, files{"users": "ann=s3cret"}, "map[] its files cannot be read"},
		"a broken module": {"s3cret required", nil, "map[] the realm cannot be loaded"},
	} {
		got := fmt.Sprint(setUp(t, c.modules, c.files).Rosters())
		if !strings.Contains(got, c.want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: %s", name, got)
		}
	}
}
