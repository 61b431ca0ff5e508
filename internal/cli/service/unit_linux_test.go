package service

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestDropInsChangeThePackagedUnit(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"my broker.xml": "",
		"other.xml":     "",
		"variables":     "B=file\nOPTS=-Dy=2 --define z=3\n",
		"hopwire.service.d/override.conf": `[Service]
User=activemq
Environment="A=one two" B=unit
EnvironmentFile=
EnvironmentFile=DIR/variables
UnsetEnvironment=HOPWIRE_RUNTIME_DIR
ExecStart=
ExecStart=/usr/bin/hopwire start -D x=${A} $OPTS \
  "DIR/my broker.xml"
`,
	} {
		path := filepath.Join(dir, name)
		must.OK(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.OK(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR/", dir+"/")), 0o600))
	}
	must.OK(t, os.Symlink(os.DevNull, dir+"/hopwire.service")) // masked for maintenance
	dirs := []string{dir, "../../../packaging"}
	if find(dirs, dir+"/other.xml") != nil {
		t.Error("another file is taken for the service's")
	}
	s := find(dirs, dir+"/my broker.xml")
	if s == nil || s.User != "activemq" || s.Directory != "/var/lib/hopwire" {
		t.Fatalf("service = %+v, want the drop-in's user and the unit's directory", s)
	}
	want := map[string]string{"ACTIVEMQ_BASE": "/var/lib/hopwire", "A": "one two", "B": "file",
		"OPTS": "-Dy=2 --define z=3"}
	if !maps.Equal(s.Variables, want) {
		t.Errorf("variables = %q, want %q", s.Variables, want)
	}
	want = map[string]string{"x": "one two", "y": "2", "z": "3"}
	if !maps.Equal(s.Defines, want) {
		t.Errorf("defines = %q, want %q", s.Defines, want)
	}
}

func TestAnEnvironmentFileIsReadAsSystemdReadsIt(t *testing.T) {
	got := ParseEnvironment([]byte("# X=1\n;Y=2\n A = a b \r\nB='$b\\'\nC=\"c\\\"\nc\"\n" +
		"D=d\\\nd\\\\\nE=it's #1\nF=\nexport G=1"))
	want := map[string]string{"A": "a b", "B": `$b\`, "C": "c\"\nc", "D": `dd\`, "E": "it's #1",
		"F": ""}
	if !maps.Equal(got, want) {
		t.Errorf("variables = %q, want %q", got, want)
	}
}
