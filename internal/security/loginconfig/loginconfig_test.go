package loginconfig

import (
	"fmt"
	"strings"
	"testing"
)

var properties = map[string]string{"activemq.conf": "/conf", "empty": "",
	"big": strings.Repeat("x", 1<<19)}

func TestTheSyntaxOfJavaIsRead(t *testing.T) {
	for text, want := range map[string]string{
		``:     `map[]`,
		`a{};`: `map[a:[]]`,
		`a-1 { M$1 REQUISITE; N Optional x=y x=z; };`:      `map[a-1:[{1 M$1 1 map[]} {1 N 3 map[x:z]}]]`,
		`"a b" { "M" "sufficient" "k"="v w"; };`:           `map[a b:[{1 M 2 map[k:v w]}]]`,
		"/* x\n*/ a { // }\n / ;\n M required; }; /* open": `map[a:[{4 M 0 map[]}]]`,
		"a {\r\n\rM required; };":                          `map[a:[{3 M 0 map[]}]]`,
		`a { M required k="ldap://h/*x*/;"; };`:            `map[a:[{1 M 0 map[k:ldap://h/*x*/;]}]]`,
		`a { M required k="\"\\\101\477\q\u0041"; };`:      `map[a:[{1 M 0 map[k:"\A'7qu0041]}]]`,
		"a { M required k=\"open\n; };":                    `map[a:[{1 M 0 map[k:open]}]]`,
		`a { M required k="" n=12 q='x' ü=*_$; };`:         `map[a:[{1 M 0 map[k: n:12 q:x ü:*_$]}]]`,
		`a { M required k="${activemq.conf}${/}u"; };`:     `map[a:[{1 M 0 map[k:/conf/u]}]]`,
		`a { M required k="${{self}}${x" l="{0}$"; };`:     `map[a:[{1 M 0 map[k:${{self}}${x l:{0}$]}]]`,
	} {
		if realms, err := Parse(text, properties); err != nil || fmt.Sprint(realms) != want {
			t.Errorf("%s\n got %v, %v\nwant %s", text, realms, err, want)
		}
	}
}

func TestAMistakeIsNamedWithItsLineAndWithoutValues(t *testing.T) {
	for text, want := range map[string]string{
		"a { M required; }\n\n":                 "line 1: expected ; after }, but the file ends",
		"a { M required; };\na { };":            `line 2: realm "a" is defined twice`,
		"a {\n M needed; };":                    "line 2: expected required, requisite",
		"a { M required\n N required; };":       "line 2: expected = after the name of an option",
		"# comment\na { };":                     "line 1: expected the name of a realm (a comment",
		"a { M required\n k=secret!secret; };":  "line 2: expected an option or ; (put a value",
		"a { M required k=secret secret; };":    "line 1: expected =",
		"a { M required k=; };":                 "line 1: expected the value",
		`a { M required k="${none}"; };`:        "line 1: ${none} is not defined",
		`a { M required k="${empty}"; };`:       "is empty",
		`a { M required k="${big}${big}${big}"`: "more than 1048576 bytes",
	} {
		_, err := Parse(text, properties)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s\n got %v\nwant %s", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`a { M required k="\1${/}" l=m; }; /* x */`)
	f.Fuzz(func(t *testing.T, text string) {
		if realms, err := Parse(text, properties); (realms == nil) == (err == nil) {
			t.Errorf("%v, %v", realms, err)
		}
	})
}

func TestAnUndefinedPlaceholderInsideAPasswordIsNotNamed(t *testing.T) {
	_, err := Parse(`r { M required connectionPassword="ab${rest}"; };`, nil)
	const want = "line 1: a ${...} in connectionPassword is not defined: pass it with -D"
	if err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}
