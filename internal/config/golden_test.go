package config

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"hopwire/internal/domain/policy"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// testEnv is the environment of the golden files.
var testEnv = map[string]string{
	"ACTIVEMQ_CONF": "testdata",
	"ACTIVEMQ_BASE": "/opt/mq",
	"ENC_PASSWORD":  "activemq",
}

// testOptions reads property files from testdata and nothing else from outside.
func testOptions() Options {
	return Options{
		Defines: map[string]string{"peer.port": "61617"},
		LookupEnv: func(name string) (string, bool) {
			v, ok := testEnv[name]
			return v, ok
		},
		ReadFile: func(path string) ([]byte, error) {
			return os.ReadFile(filepath.Join("testdata", filepath.Base(path)))
		},
	}
}

// dump writes the fields of v that differ from def, one per line in declaration order. A type with
// its own default is compared with that.
func dump(b *strings.Builder, indent, name string, v, def reflect.Value, own defaults) {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return
		}
		if u, ok := reflect.TypeAssert[*URI](v); ok {
			fmt.Fprintf(b, "%s%s: %s%s\n", indent, name, u, dumpOptions(u.Options))
			return
		}
		if r, ok := reflect.TypeAssert[*regexp.Regexp](v); ok {
			fmt.Fprintf(b, "%s%s: %s\n", indent, name, r)
			return
		}
		v, def = v.Elem(), reflect.Zero(v.Type().Elem())
	}
	if d, ok := own[v.Type()]; ok {
		def = d
	}
	switch x := v.Interface().(type) {
	case Pos:
		return
	case policy.Virtual:
		if reflect.DeepEqual(x, def.Interface()) {
			return
		}
	case JAAS: // its file has an absolute path
		fmt.Fprintf(b, "%s%s: %s, realms %q and %q\n", indent, name, filepath.Base(x.File),
			x.PasswordRealm, x.CertificateRealm)
		return
	case NetworkDestination:
		fmt.Fprintf(b, "%s%s: %s%s\n", indent, name, x.Destination, dumpOptions(x.Options))
		return
	case fmt.Stringer:
		if !v.Equal(def) {
			fmt.Fprintf(b, "%s%s: %s\n", indent, name, x)
		}
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		var inner strings.Builder
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				dump(&inner, indent+"  ", f.Name, v.Field(i), def.Field(i), own)
			}
		}
		if inner.Len() > 0 || strings.HasSuffix(name, "]") {
			fmt.Fprintf(b, "%s%s:\n%s", indent, name, inner.String())
		}
	case reflect.Slice:
		for i := range v.Len() {
			dump(b, indent, fmt.Sprintf("%s[%d]", name, i), v.Index(i), reflect.Zero(v.Type().Elem()),
				own)
		}
	case reflect.Map, reflect.Interface:
		if !v.IsNil() {
			fmt.Fprintf(b, "%s%s: %+v\n", indent, name, v)
		}
	case reflect.String:
		if !v.Equal(def) {
			fmt.Fprintf(b, "%s%s: %q\n", indent, name, v)
		}
	default:
		if !v.Equal(def) {
			fmt.Fprintf(b, "%s%s: %v\n", indent, name, v)
		}
	}
}

// defaults are the values that goldens do not show again.
type defaults map[reflect.Type]reflect.Value

// goldenDefaults are those of the file defaults.xml, whose own golden shows everything.
func goldenDefaults(t *testing.T) defaults {
	t.Helper()
	c, err := Load("testdata/defaults.xml", testOptions())
	if err != nil {
		t.Fatal(err)
	}
	broker := c.Brokers[0]
	d := make(defaults)
	for _, v := range []any{*broker, *broker.Networks[0], *broker.Transports[0],
		*broker.Policy.Entries[0], broker.Networks[0].BackOff} {
		d[reflect.TypeOf(v)] = reflect.ValueOf(v)
	}
	return d
}

func dumpOptions(options []Option) string {
	s := ""
	for _, o := range options {
		s += " " + o.Name + "=" + o.Value
	}
	return s
}

// becomes returns the result of reading a file: the problems, the notices and, if it is accepted,
// the brokers.
func becomes(path string, opts Options, own defaults) string {
	c, problems := Inspect(path, opts)
	var b strings.Builder
	if len(problems) > 0 {
		fmt.Fprintf(&b, "refused\n%v\n", problems)
	}
	if c == nil {
		return b.String()
	}
	for _, n := range c.Notices {
		fmt.Fprintf(&b, "%v [%v]\n", n, n.Impact)
	}
	if len(problems) > 0 {
		return b.String()
	}
	for _, broker := range c.Brokers {
		dump(&b, "", "broker", reflect.ValueOf(broker), reflect.Value{}, own)
	}
	return b.String()
}

// Each testdata/*.xml becomes what its .golden says. A name that ends in -6 is read at level 6.
func TestFileBecomesWhatItsGoldenSays(t *testing.T) {
	files, err := filepath.Glob("testdata/*.xml")
	if err != nil || len(files) == 0 {
		t.Fatal("no files", err)
	}
	known := goldenDefaults(t)
	for _, file := range files {
		base := strings.TrimSuffix(file, ".xml")
		t.Run(filepath.Base(base), func(t *testing.T) {
			opts := testOptions()
			if strings.HasSuffix(base, "-6") {
				opts.Compat = 6
			}
			own := known
			if base == "testdata/defaults" {
				own = nil
			}
			got := becomes(file, opts, own)
			golden := base + ".golden"
			if *update {
				if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if got != string(want) {
				t.Errorf("%s differs (run with -update to accept):\n%s", golden, firstDifference(got,
					string(want)))
			}
		})
	}
}

func firstDifference(got, want string) string {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range g {
		if i >= len(w) || g[i] != w[i] {
			expected := "the end"
			if i < len(w) {
				expected = w[i]
			}
			return fmt.Sprintf("line %d\n got %s\nwant %s", i+1, g[i], expected)
		}
	}
	return fmt.Sprintf("got %d lines, want %d", len(g), len(w))
}
