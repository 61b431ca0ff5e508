package jetty

import (
	"crypto/md5"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestPasswordsAreCheckedInEachOfJettysForms(t *testing.T) {
	realm, err := ParseRealm([]byte("\uFEFF# users\r\nann: s3cret, admin , user\r\n" +
		"obf=OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v,user\n" +
		"md5: MD5:5F4DCC3B5AA765D61D8327DEB882CF99, user\nbare: a:b\n" +
		"des: CRYPT:adpexzg3FUZAk, admin\ncut: CRYPT:adpexzg\n" +
		"empty: , admin\nbroken: OBF:1v2, admin\nadmin: admin\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		user, password, roles string
		ok                    bool
	}{
		{"ann", "s3cret", "admin user", true}, {"obf", "password", "user", true},
		{"md5", "password", "user", true}, {"bare", "a:b", "", true},
		{"des", "admin", "admin", true}, {"des", "admin1", "", false},
		{"ann", "S3cret", "", false}, {"Ann", "s3cret", "", false}, {"nobody", "", "", false},
		{"md5", "MD5:5F4DCC3B5AA765D61D8327DEB882CF99", "", false},
		{"des", "CRYPT:adpexzg3FUZAk", "", false}, {"empty", "", "", false}, {"broken", "", "", false},
	} {
		roles, ok := realm.Check(c.user, c.password)
		if ok != c.ok || strings.Join(roles, " ") != c.roles {
			t.Errorf("%s with %q: %v, %v", c.user, c.password, roles, ok)
		}
	}
	if text := errors.Join(realm.Problems...).Error(); len(realm.Problems) != 3 ||
		strings.Contains(text, "adpexzg") || !strings.Contains(text, `"cut" cannot log in`) {
		t.Errorf("the problems are\n%s", text)
	}
	if stock := realm.StockUsers(); !slices.Equal(stock, []string{"admin"}) {
		t.Errorf("the stock users are %v", stock)
	}
}

func TestARealmThatLetsNobodyInIsAnError(t *testing.T) {
	for text, want := range map[string]string{"": "no user", "# none": "no user",
		"a\x00:\x00b\x00": "UTF-16", "ann,s3cret,admin": "a line has no password",
		`ann: "s3cret, admin"`: "quotes"} {
		if _, err := ParseRealm([]byte(text)); err == nil || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestUnixHashesAreThoseOfLibcAndJetty(t *testing.T) {
	for hash, password := range map[string]string{
		// perl -e 'print crypt(PASSWORD, SALT)'
		"./Una9Fi.seRo": "", "zzJZ5PtvFqi9o": "a", "AqnavSGR8lxWI": "pass word",
		"9Zhas0ccxjxjA": "12345678 and more", "/.1u7HCFZUW52": "~ !\"{}|\x7f",
		// UnixCrypt of Jetty 11, for the characters and salts that libc treats differently
		"jo0FNvHX5im8o": "grüß€", "_x1e2t/54SMHA": "secret", "j-8BPbcPTB5rI": "secret",
	} {
		if got := unixCrypt(password, [2]byte{hash[0], hash[1]}); got != hash {
			t.Errorf("%q: %s, want %s", password, got, hash)
		}
	}
}

// Otherwise another text with the same hash would get past the guard against stock passwords.
func TestTheUnixHashOfAStockPasswordAdmitsOnlyThatPassword(t *testing.T) {
	realm, err := ParseRealm([]byte("admin: CRYPT:adpexzg3FUZAk, admin\nguest: CRYPT:" +
		unixCrypt("password", [2]byte{'g', 'u'}) + ", user\n"))
	if err != nil {
		t.Fatal(err)
	}
	for _, login := range [][2]string{{"admin", "admin"}, {"admin", "admin\x00"},
		{"guest", "password"}, {"guest", "password1"}} {
		roles, ok := realm.Check(login[0], login[1])
		if ok != IsStock(login[0], login[1]) || ok && len(roles) != 1 {
			t.Errorf("%q: %v, %v", login, roles, ok)
		}
	}
}

func TestEachNamePasswordAndRoleMayBeInJavasEncodingOrInUTF8(t *testing.T) {
	realm, err := ParseRealm([]byte("# \xe4\nann: 5€, k\xe4ufer\nbob: old, admin\nbob: \xe4, admin\n" +
		fmt.Sprintf("j\xfcrgen: MD5:%x\nzoë: MD5:%x", md5.Sum([]byte("\xe4")), md5.Sum([]byte("ä")))))
	if err != nil || len(realm.Problems) > 0 || fmt.Sprint(realm.Roles()["ann"]) != "[käufer]" {
		t.Fatalf("%+v, %v", realm, err)
	}
	for login, want := range map[[2]string]bool{{"ann", "5€"}: true, {"bob", "old"}: false,
		{"bob", "ä"}: true, {"jürgen", "ä"}: true, {"zoë", "ä"}: true, {"zoë", "ö"}: false} {
		if _, got := realm.Check(login[0], login[1]); got != want {
			t.Errorf("the login %q succeeds: %t", login, got)
		}
	}
}
