package jmxremote

import (
	"errors"
	"strings"
	"testing"
)

// hashedByJava is what Java 17 has made of the password s3cret.
const hashedByJava = "" +
	"BVx+NtywMtHPYV+3dGtUPLknzO3y2KXeG6Wepw5RBaWJ6HLMNEe3oHuFNFSYXsYjXXMWtNdGYqoa62MmyTCpSg== " +
	"7V1nc2XUzMQCwIWP2sBHjsr/lETdPoH6n+G9iM1ThVuPNPBu3XIgZh2GCObsG5UQwtT47pt1ukEJK9XHakbbUg== " +
	"SHA3-512"

func TestAUserNeedsThePasswordAndALevel(t *testing.T) {
	users, err := Parse([]byte("# users\nann "+hashedByJava+"\nbob=plain\ncat "+Hash("two words")+
		"\ndan hidden1\neve hidden2 hidden3\nhidden4\n"),
		[]byte("ann readwrite create a.B unregister\nbob readonly\ncat readonly\neve readonly"))
	if err != nil {
		t.Fatal(err)
	}
	for login, want := range map[[2]string]string{
		{"ann", "s3cret"}: ReadWrite, {"bob", "plain"}: ReadOnly, {"cat", "two words"}: ReadOnly,
		{"ann", hashedByJava}: "", {"bob", "Plain"}: "", {"dan", "hidden1"}: "",
		{"eve", "hidden2"}: "", {"nobody", ""}: "",
	} {
		if level, ok := users.Check(login[0], login[1]); level != want || ok != (want != "") {
			t.Errorf("%q: got %q, %t; want %q", login, level, ok, want)
		}
	}
	if text := errors.Join(users.Problems...).Error(); len(users.Problems) != 3 ||
		strings.Contains(text, "hidden") {
		t.Errorf("want three problems without a password:\n%s", text)
	}
}

func TestABackslashInAPasswordIsReadAsEveryJavaReadsIt(t *testing.T) {
	users, err := Parse([]byte("ann Xk7\\q9\nbob ends\\\ncat next\ndan \\\n  continued\n"+
		"eve old\\x\neve new\n"), nil)
	if err != nil || len(users.Problems) > 0 {
		t.Fatal(err, users.Problems)
	}
	for login, want := range map[[2]string]bool{
		{"ann", `Xk7\q9`}: true, {"ann", "Xk7q9"}: true, {"bob", `ends\`}: true, {"cat", "next"}: true,
		{"dan", "continued"}: true, {"dan", `\`}: false, {"eve", `old\x`}: false, {"eve", "new"}: true,
	} {
		if _, ok := users.Check(login[0], login[1]); ok != want {
			t.Errorf("%q: got %t", login, ok)
		}
	}
}

func TestAPasswordMayBeginWithASeparatorOfProperties(t *testing.T) {
	users, err := Parse([]byte("ann =first\nbob :second\ncat = third\n"), nil)
	if err != nil || len(users.Problems) > 0 {
		t.Fatal(err, users.Problems)
	}
	for name, password := range map[string]string{"ann": "=first", "bob": ":second", "cat": "third"} {
		if _, ok := users.Check(name, password); !ok {
			t.Errorf("%s cannot log in with %q", name, password)
		}
	}
}

func TestEachNameAndPasswordMayBeInJavasEncodingOrInUTF8(t *testing.T) {
	all, err := Parse([]byte("j\xfcrgen caf\xe9\nzoë 5€\nren\xe9 a\\b\xe9"),
		[]byte("jürgen readonly\nzo\xeb readwrite\nren\xe9 readonly"))
	if err != nil || len(all.Problems) > 0 {
		t.Fatalf("%+v, %v", all, err)
	}
	for name, password := range map[string]string{"jürgen": "café", "zoë": "5€", "rené": `a\bé`} {
		if _, ok := all.Check(name, password); !ok {
			t.Errorf("%s cannot log in", name)
		}
	}
}
