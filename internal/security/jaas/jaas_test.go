package jaas

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/jasypt"
)

// files are the contents of a configuration directory. In them, @ stands for ActiveMQ's package.
type files map[string]string

const (
	byPassword = `@PropertiesLoginModule required @properties.user=users @properties.group=groups `
	bySubject  = `@TextFileCertificateLoginModule required @textfiledn.user=users
		@textfiledn.group=groups `
)

type fixture struct {
	*Authenticator
	t   *testing.T
	dir string
}

// setUp returns an authenticator for the password realm "r" with the given modules.
func setUp(t *testing.T, modules string, others files) fixture {
	f := fixture{t: t, dir: t.TempDir()}
	f.write(files{"login.config": "r {\n" + modules + "; };"})
	f.write(others)
	f.Authenticator = New(t.Context(), Options{File: filepath.Join(f.dir, "login.config"),
		PasswordRealm: "r", KarafUsers: filepath.Join(f.dir, "users.properties"), ReadFile: os.ReadFile,
		Getenv: func(name string) string {
			return map[string]string{jasypt.PasswordVariable: "key"}[name]
		}})
	return f
}

func (f fixture) write(all files) {
	for name, text := range all {
		text = strings.ReplaceAll(text, "@", activeMQ)
		if err := os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600); err != nil {
			f.t.Fatal(err)
		}
	}
}

// unchecked precedes the reason of a login that must get no verdict.
const unchecked = "unchecked: "

// expect logs in. want is the user with the groups, or a part of the reason in the log.
func (f fixture) expect(user, password, want string) message.Principal {
	f.t.Helper()
	return f.expectOf(access.Login{UserName: user, Password: password}, want)
}

func (f fixture) expectOf(l access.Login, want string) message.Principal {
	f.t.Helper()
	p, err := f.Authenticate(l)
	want, isOutage := strings.CutPrefix(want, unchecked)
	switch got := fmt.Sprint(p.User, " ", p.Groups); {
	case err == nil && got != want:
		f.t.Errorf("%q: logged in as %s, want %s", l.UserName, got, want)
	case err == nil:
	case !strings.Contains(access.Explain(err), want):
		f.t.Errorf("%q: %s, want %s", l.UserName, access.Explain(err), want)
	case isOutage:
		if message.KindOf(err) != message.Unavailable ||
			err.Error() != "the broker cannot check the login now: try again later" {
			f.t.Errorf("in an outage, the client learns %q", err)
		}
	case message.KindOf(err) != message.Denied || !strings.Contains(want, "SSL") &&
		err.Error() != "User name ["+l.UserName+"] or password is invalid.":
		f.t.Errorf("the client learns %q", err)
	}
	return p
}

func (f fixture) problems() string { return fmt.Sprint(f.Check()) }

func TestOnlyListedUsersWithTheirPasswordsGetIn(t *testing.T) {
	f := setUp(t, byPassword, files{"users": "\uFEFFamy=a\r\nbob : b \r\nnone=\n=x",
		"groups": "one=amy, bob\ntwo=bob,amy\nthree=\"amy\""})
	f.expect("amy", "a", "amy [one two]")
	f.expect("bob", "b ", "bob [two]")
	f.expect("none", "", "none []")
	f.expect("amy", "", "the password is wrong")
	f.expect("Amy", "a", "has no such user")
	f.expect("", "x", "no user name")
	for _, want := range []string{`"bob" ends in a blank`, `"none" has an empty password`,
		`group "one" has a blank beside the name "bob"`, `"three" is in quotes`} {
		if !strings.Contains(f.problems(), want) {
			t.Errorf("no warning %s in %s", want, f.problems())
		}
	}
}

func TestCheckFindsTheFilesThatGiveAUserNoPermissions(t *testing.T) {
	const users = "admin=a\nanalyst=b\n"
	for _, c := range []struct{ users, groups, want string }{
		{users, "admins=admin\nreports=analyst,admin,\nnone=", ""},
		{users, "admins=admin\nreports=analist", `member "analist" of group "reports" is no user`},
		{users, "admins=Admin\nreports=analyst", `member "Admin" of group "admins" is no user`},
		{users, "admins=admin\nreports=analyst;admin", `member "analyst;admin" of group`},
		{users, "admin=admins,reports", "no member of any group is a user"},
		{"admins=admin", "admin=secret", "no member of any group is a user"},
		{users, "admins=admin\nadmins=analyst", `"admins" has more than one line`},
		{users + "admin=secret", "admins=admin", `"admin" has more than one line`},
		{"# nobody yet", "admins=admin", "the file has no user"},
	} {
		f := setUp(t, byPassword, files{"users": c.users, "groups": c.groups})
		all := append(f.Check(), f.CheckMembers()...)
		got := fmt.Sprint(all)
		if len(all) != min(1, len(c.want)) || !strings.Contains(got, c.want) ||
			strings.Contains(got, "secret") {
			t.Errorf("users %q, groups %q: problems = %s, want only %q", c.users, c.groups, got, c.want)
		}
	}
}

// Each module is a flag and an outcome: + succeeds, - fails, ? is ignored. A module that succeeds
// adds its position as a group.
func TestControlFlagsDecideAsInJava(t *testing.T) {
	for stack, want := range map[string]string{
		"required+ required+":             "[0 1]",
		"required- sufficient+":           "is wrong",
		"required+ sufficient+ required-": "[0 1]",
		"requisite- sufficient+":          "is wrong",
		"requisite+ optional-":            "[0]",
		"sufficient+ required-":           "[0]",
		"sufficient- required+":           "[1]",
		"sufficient- optional-":           "is wrong",
		"optional- optional+ optional+":   "[1 2]",
		"optional+ requisite-":            "is wrong",
		"required? optional+":             "[1]",
		"required? sufficient?":           "no login module applies",
	} {
		var modules []string
		all := files{"+": "u=p", "-": "u=other"}
		for i, m := range strings.Fields(stack) {
			flag, outcome := m[:len(m)-1], m[len(m)-1:]
			all[fmt.Sprint("g", i)] = fmt.Sprint(i, "=u")
			m = fmt.Sprintf(`@PropertiesLoginModule %s @properties.user="%s" @properties.group=g%d`,
				flag, outcome, i)
			if outcome == "?" {
				m = "@GuestLoginModule " + flag + " credentialsInvalidate=true"
			}
			modules = append(modules, m)
		}
		if want[0] == '[' {
			want = "u " + want
		}
		t.Run(stack, func(t *testing.T) {
			setUp(t, strings.Join(modules, ";"), all).expect("u", "p", want)
		})
	}
}

func TestAGuestCannotTakeTheNameOfAUser(t *testing.T) {
	f := setUp(t, strings.Replace(byPassword, "required", "optional", 1)+
		"; @GuestLoginModule optional @guest.group=all", files{"users": "admin=p", "groups": ""})
	if !f.expect("admin", "x", "guest [all]").Guest || f.expect("admin", "p", "admin [all]").Guest {
		t.Error("only a login that no other module has admitted is a guest's")
	}
}

func TestABrokenRealmLetsNobodyInAndSaysWhy(t *testing.T) {
	const guest = "@GuestLoginModule sufficient;\n"
	const ldap = `@LDAPLoginModule optional connectionURL="ldap://127.0.0.1:1" `
	for modules, want := range map[string]string{
		guest + "com.Own optional":                         `config:3: login module "com.Own"`,
		guest + "@GuestLoginModule":                        "config:3: expected required",
		guest + "@TextFileCertificateLoginModule optional": "textfiledn.user is missing",
		guest + ldap:                                                "connectionPassword is empty",
		guest + ldap + "authentication=none":                        "userSearchMatching is missing",
		guest + ldap + "authentication=GSSAPI":                      "is not supported",
		ldap + `authentication=none userSearchMatching="(a={1})"`:   "unknown placeholder",
		ldap + `authentication=none userSearchMatching="(&(a={0})"`: "not a valid search filter",
		`}; s { @GuestLoginModule required`:                         `no realm "r" with a login module`,
		byPassword:                                                  "groups: cannot read the file",
		byPassword + "@properties.user=wide":                        "as in UTF-16",
		byPassword + "decrypt=true @properties.user=secret":         "cannot be decrypted",
	} {
		f := setUp(t, modules, files{"users": "u=p", "wide": "u\x00=\x00p\x00", "secret": "u=ENC(AAAA)"})
		f.expect("u", "p", unchecked+want)
		if !strings.Contains(f.problems(), want) {
			t.Errorf("Check returns %s, want %s", f.problems(), want)
		}
	}
}

func TestFilesThatWereMissingAreReadAtTheNextLogin(t *testing.T) {
	f := setUp(t, "", nil)
	if err := os.Remove(f.options.File); err != nil {
		t.Fatal(err)
	}
	f.expect("u", "p", unchecked+"login.config: cannot read the file")
	f.write(files{"login.config": "other {" + byPassword + ";};"})
	f.expect("u", "p", unchecked+"users: cannot read the file")
	f.write(files{"users": "u=p", "groups": ""})
	f.expect("u", "p", "u []")
	f.write(files{"users": "u=q"})
	f.expect("u", "p", "u []") // there is no reload=true
}

func TestReloadOutdatesOnlyLoginsThatLostSomething(t *testing.T) {
	f := setUp(t, byPassword+"reload=true", files{"users": "u=p", "groups": "a=u"})
	p := f.expect("u", "p", "u [a]")
	for _, c := range []struct {
		change   files
		login    string
		outdated bool
	}{
		{files{"users": "u=q"}, "is wrong", false},
		{files{"users": "u=p", "groups": "a=u\nb=u"}, "u [a b]", false},
		{files{"groups": "b=u"}, "u [b]", true},
		{files{"groups": "a=u", "users": "v=p"}, "no such user", true},
		{files{"users": "\x00"}, unchecked + "NUL", false},
	} {
		f.write(c.change)
		f.expect("u", "p", c.login)
		if first, second := f.Poll(), f.Poll(); len(first) > 0 || len(second) != len(c.change) {
			t.Errorf("%v: the polls report %v and %v", c.change, first, second)
		}
		if p.IsOutdated() != c.outdated {
			t.Errorf("%v: outdated is %v", c.change, p.IsOutdated())
		}
	}
}

func TestEncryptedPasswordsNeedTheOptionDecrypt(t *testing.T) {
	text, err := jasypt.Cipher{Password: "key"}.Encrypt("p")
	if err != nil {
		t.Fatal(err)
	}
	all := files{"users": "u=ENC(" + text + ")", "groups": ""}
	setUp(t, byPassword+"decrypt=true", all).expect("u", "p", "u []")
	f := setUp(t, byPassword, all)
	f.expect("u", "p", "is wrong")
	if !strings.Contains(f.problems(), "add decrypt=true") {
		t.Error(f.problems())
	}
}

func TestKarafsRealmNeedsNoLoginConfig(t *testing.T) {
	f := setUp(t, "", files{"users.properties": `karaf = karaf,_g_:admins,own
		_g_\:admins = group,admin, viewer
		md5 = {CRYPT}5F4DCC3B5AA765D61D8327DEB882CF99{CRYPT},a
		sha = {CRYPT}XohImNooBHFR0OVvjcYpJ3NgPQ1qq73WKhHvch0VQtg={CRYPT}
		odd = {CRYPT}$2a$10$abc{CRYPT}
		env = ${env:PASSWORD}`})
	if err := os.Remove(f.options.File); err != nil {
		t.Fatal(err)
	}
	f.options.PasswordRealm = "karaf"
	f.expect("karaf", "karaf", "karaf [admin own viewer]")
	f.expect("md5", "password", "md5 [a]")
	f.expect("sha", "password", "sha []")
	f.expect("md5", "{CRYPT}5F4DCC3B5AA765D61D8327DEB882CF99{CRYPT}", "is wrong")
	f.expect("_g_:admins", "group", "no such user")
	f.expect("odd", "{CRYPT}$2a$10$abc{CRYPT}", "no such user")
	f.expect("env", "${env:PASSWORD}", "no such user")
}

func TestAFileThatCannotBeDecryptedIsNotReloadedAgainAndAgain(t *testing.T) {
	f := setUp(t, byPassword+" decrypt=true",
		files{"users": "a=ENC(x)\nb=ENC(x)\nc=ENC(x)", "groups": ""})
	a := New(t.Context(), f.options)
	if problems := a.Check(); len(problems) != 1 || !strings.HasPrefix(problems[0].Text, `"a"`) {
		t.Fatal(problems)
	}
	for range 100 {
		if changed := a.Poll(); len(changed) > 0 {
			t.Fatalf("%v has changed", changed)
		}
	}
}

func TestAMisspeltOptionIsReported(t *testing.T) {
	f := setUp(t, byPassword+"relaod=true debug=true", files{"users": "u=p", "groups": ""})
	f.expect("u", "p", "u []")
	if len(f.Check()) != 1 ||
		!strings.Contains(f.problems(), `login.config:2: the login module has no option "relaod"`) {
		t.Error(f.problems())
	}
}

func TestFilesInAnotherEncodingAreReported(t *testing.T) {
	const guest = "r {\n@GuestLoginModule required @guest.group="
	for _, c := range []struct {
		changed files
		want    string // "" for no problem
	}{
		{files{"login.config": guest + `"Einkäufer"; };`}, ""},
		{files{"login.config": "\uFEFF" + guest + `"Einkäufer"; };`}, ""},
		{files{"login.config": "// Eink\xe4ufer\n" + guest + `"a"; };`}, ""},
		{files{"login.config": guest + "\"Eink\xe4ufer\"; };"}, `config:2: the value of the option`},
		{files{"login.config": guest + "Eink\xe4ufer; };"}, "save the file as UTF-8"},
		{files{"login.config": "r\x00 \x00{\x00"}, "as in UTF-16"},
		{files{"users": "\xff\xfeu\x00=\x00p\x00"}, ""},
		{files{"users": "# \xe4\nu=ä"}, ""},
		{files{"users": "u=5€"}, ""},
		{files{"users": "u=p\nv=\xe4"}, ""},
		{files{"users": "\xff\xfeu\x00=\x00p\x00\n\x00v\x00=\x00p"}, "users:2: the line is not valid"},
	} {
		f := setUp(t, byPassword, files{"users": "u=p", "groups": "g=u"})
		f.write(c.changed)
		problems := f.Check()
		if got := fmt.Sprint(problems); !strings.Contains(got, c.want) ||
			(len(problems) == 0) != (c.want == "") {
			t.Errorf("%q: the problems are %s, want %q", c.changed, got, c.want)
		}
	}
}

func TestEachNameAndPasswordMayBeInJavasEncodingOrInUTF8(t *testing.T) {
	long := strings.Repeat("x", 1100)
	f := setUp(t, byPassword, files{
		"users": "orders=p\nbilling=Gr\xfc\xdfe2\nb\xfcro=5€\nrené=caf\xe9\nzoë=café\n" +
			"comma=\xc4\xa7,\xe9\nlong=" + long + "\xe9\nlonger=" + long + "é\n",
		"groups": "staff=orders,b\xfcro,billing,rené," + long + ",zo\xeb\nk\xe4ufer=rené\n"})
	f.expect("orders", "p", "orders [staff]")
	f.expect("billing", "Grüße2", "billing [staff]")
	f.expect("büro", "5€", "büro [staff]")
	f.expect("rené", "café", "rené [käufer staff]")
	f.expect("zoë", "café", "zoë [staff]")
	f.expect("comma", "Ä§,é", "comma []")
	f.expect("long", long+"é", "long []")
	f.expect("longer", long+"é", "longer []")
	f.expect("zoë", "cafÃ©", "the password is wrong")
	if problems := f.Check(); len(problems) > 0 {
		t.Errorf("the problems are %v", problems)
	}
}

func TestSubjectsAndKarafsUsersMayBeInJavasEncoding(t *testing.T) {
	ignore := func(string, string, string) {}
	read := subjectsFormat.read([]byte("j\xfcrgen=CN=J\xfcrgen, O=B\xfcro\nzoë=CN=Zoë"))
	want := map[string]string{"jürgen": "CN=Jürgen, O=Büro", "zoë": "CN=Zoë"}
	if fmt.Sprint(read.Values) != fmt.Sprint(want) {
		t.Errorf("the subjects are %q", read.Values)
	}
	read = karafUsersFormat.read([]byte("j\xfcrgen=5€,k\xe4ufer"))
	if roles := parseKarafUsers(read.Values, ignore)["jürgen"].roles; fmt.Sprint(roles) != "[käufer]" {
		t.Errorf("the roles are %q", roles)
	}
}
