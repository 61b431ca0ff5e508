package jaas

import (
	"context"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/java/jasypt"
	"hopwire/test/kit/slapd"
)

func ldapAt(url string) string {
	return `@LDAPLoginModule required connectionURL="` + url + `" ` + slapd.Options + " "
}

func TestTheDirectoryDecidesAboutPasswordsAndGroups(t *testing.T) {
	t.Parallel()
	s := slapd.New(t, nil).Start()
	module := ldapAt(s.URL)
	f := setUp(t, module, nil)
	f.expect("dora", "secret", "dora [senders staff]")
	f.expect("a*(b)", "secret", "a*(b) [odd readers]")
	f.expect("dora", "wrong", "Invalid Credentials")
	f.expect("dora", "", "the password is empty")
	f.expect("dora", "\x00", "the password is empty")
	f.expect("", "", "no login module applies")
	f.expect(strings.Repeat("x", 2000), "secret", "longer than")
	for _, name := range []string{"*", "dor*", "x)(uid=dora", `\64ora`, "dora\x00", "{0}", "\xff"} {
		f.expect(name, "secret", "has no such user")
	}
	const all = "dora [senders staff]"
	for _, c := range [][2]string{
		{`expandRoles=false`, "dora [senders]"},
		{`userSearchMatching="uid={0}" roleName=""`, "dora []"},
		{`userSearchMatching="(|(uid={0})(cn=o''x))"`, all},
		{`userSearchMatching="(& (objectClass=*) (uid={0}) )"`, all},
		{`userSearchMatching="(&(uid={0}) (! (uid=a b)))"`, all},
		{`userSearchMatching="(& (uid={0}) (! (uid={0})))"`, "has no such user"},
		{`userSearchMatching="(|(uid={0})(cn=a (b))(cn=a\\)))"`, all},
		{`roleSearchMatching="(member=uid={1},ou=users,dc=test)"`, all},
		{`connectionURL="` + s.URL + `/dc=test" userBase="ou=users" roleBase="ou=groups"`, all},
		{`connectionURL="` + slapd.New(t, nil).URL + " " + s.URL + `"`, all},
		{`authentication=none roleName=""`, "dora []"},
		{`connectionPassword=wrong`, unchecked + "bind as connectionUsername failed"},
		{`roleBase="ou=none,dc=test"`, "search in roleBase failed"},
		{`userBase="dc=test" userSearchSubtree=false`, "has no such user"},
	} {
		setUp(t, module+c[0], nil).expect("dora", "secret", c[1])
	}
	text, err := jasypt.Cipher{Password: "key"}.Encrypt("account")
	if err != nil {
		t.Fatal(err)
	}
	setUp(t, "@Encryptable"+module[1:]+`connectionPassword="ENC(`+text+`)"`, nil).
		expect("dora", "secret", "dora [senders staff]")
}

func TestADirectoryThatIsDownFailsOnlyItsOwnModule(t *testing.T) {
	t.Parallel()
	s := slapd.New(t, nil)
	f := setUp(t, strings.ReplaceAll(ldapAt(s.URL)+";"+byPassword, "required", "sufficient"),
		files{"users": "rescue=p", "groups": ""})
	f.expect("dora", "secret", unchecked+"cannot connect")
	f.expect("rescue", "p", "rescue []")
	s.Start()
	f.expect("dora", "secret", "dora [senders staff]")
}

func TestALoginDoesNotWaitForeverForAFrozenDirectory(t *testing.T) {
	t.Parallel()
	s := slapd.New(t, nil).Start()
	s.Pause()
	f := setUp(t, ldapAt(s.URL), nil)
	if !testing.Short() {
		f.expect("dora", "secret", unchecked+"no answer within 4s")
	}
	ctx, cancel := context.WithCancel(t.Context())
	a, results := New(ctx, f.options), make(chan error)
	for range 40 {
		go func() {
			_, err := a.Authenticate(access.Login{UserName: "dora", Password: "secret"})
			results <- err
		}()
	}
	cancel()
	for range 40 {
		if <-results == nil {
			t.Error("a login succeeded")
		}
	}
}
