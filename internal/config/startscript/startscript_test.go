package startscript

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/config/finding"
)

// describe reads an env file beside an optional second one, and lists the result. An option is
// followed by its line, and by a question mark if it is unknown.
func describe(t *testing.T, script string, env map[string]string) string {
	t.Helper()
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, "bin"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"setenv": script, "more": "MORE=-Dmore=1"} {
		if err := os.WriteFile(filepath.Join(home, "bin", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var log finding.Log
	j := Read(Installation{Directories: map[string]string{"ACTIVEMQ_HOME": home,
		"ACTIVEMQ_DATA": home + "/data"}}, func(name string) (string, bool) {
		value, set := env[name]
		return value, set
	}, &log)
	var out []string
	for _, o := range j.Options {
		mark := map[bool]string{true: "?"}[o.Unknown]
		out = append(out, fmt.Sprintf("%s@%d%s", o.Text, o.Pos.Line, mark))
	}
	for _, m := range []map[string]string{j.Directories, j.Exported} {
		if len(m) > 0 {
			out = append(out, fmt.Sprint(m))
		}
	}
	for name, at := range j.Unknown {
		out = append(out, fmt.Sprintf("%s@%d?", name, at.Line))
	}
	for _, n := range log.Notices {
		out = append(out, fmt.Sprintf("%d: %s", n.Pos.Line, n.Text))
	}
	if _, err := os.Stat(filepath.Join(home, "ran")); err == nil {
		t.Error("a command was run")
	}
	return strings.ReplaceAll(strings.Join(out, " "), home, "HOME")
}

const guarded = `if [ -z "$ACTIVEMQ_OPTS_MEMORY" ] ; then
  ACTIVEMQ_OPTS_MEMORY="-Xmx2G"
fi
if [ -z "$ACTIVEMQ_OPTS" ] ; then
  ACTIVEMQ_OPTS="$ACTIVEMQ_OPTS_MEMORY -Dlogin=$ACTIVEMQ_HOME/login"
fi
#ACTIVEMQ_OPTS="$ACTIVEMQ_OPTS -Dcommented=1"
ACTIVEMQ_SUNJMX_START="$ACTIVEMQ_SUNJMX_START -Djmx"
`

func TestAnEnvFileIsFollowedAsTheShellWouldWithoutRunningACommand(t *testing.T) {
	const usual = "-Xmx2G@2 -Dlogin=HOME/login@5 -Djmx@8"
	const unread = ": cannot read ActiveMQ's env file: "
	for name, c := range map[string]struct {
		script, want string
		env          map[string]string
	}{
		"guarded defaults": {script: guarded, want: usual},
		"saved on Windows": {script: "\uFEFF" + strings.ReplaceAll(guarded, "\n", "\r\n"), want: usual},
		"ISO 8859-1":       {script: guarded + "# gr\xf6\xdfer", want: usual},
		"a value that is not UTF-8": {script: "ACTIVEMQ_OPTS=\"-Da=\xf6 -Db=ö\"",
			want: "-Da=@1? -Db=ö@1"},
		"the environment has options": {script: guarded, want: "-Djmx@8 -Da=1@0",
			env: map[string]string{"ACTIVEMQ_OPTS": "-Da=1"}},
		"memory alone": {script: "ACTIVEMQ_OPTS_MEMORY=-Xmx4G", want: "-Xmx4G@1"},
		"quotes": {script: `export ACTIVEMQ_OPTS="-Da='x y' \` + "\n" + ` -Db=\"p q\" "'-Dc=\$z\ 1'`,
			want: "-Da=x y@1 -Db=p q@1 -Dc=$z 1@1"},
		"defaults": {script: ": ${HEAP:=3}\nACTIVEMQ_OPTS=-Xmx$((HEAP*2))${UNIT:-g}\n" +
			"ACTIVEMQ_OPTS+=' -Da'", want: "-Xmx6g@2 -Da@3"},
		"branches": {script: `if [ "$STAGE" = test ]; then A=1; elif [[ $STAGE == pr* ]]; then A=2
else A=3; fi
case "$STAGE" in dev|test) B=1;; *) B=2;; esac
[ -n "$NOTHING" ] && A=4 || C=5
ACTIVEMQ_OPTS="-D$A$B$C"`, env: map[string]string{"STAGE": "prod"}, want: "-D225@5"},
		"included": {script: `[ -f /missing ] && . /missing; . "$ACTIVEMQ_HOME/bin/more"
ACTIVEMQ_OPTS=$MORE`, want: "-Dmore=1@1"},
		"return": {script: "ACTIVEMQ_OPTS=-Da\nreturn\nACTIVEMQ_OPTS=-Db", want: "-Da@1"},
		"directories and variables": {want: "map[ACTIVEMQ_DATA:/srv/mq] map[KEY:k LATER:l]",
			script: "ACTIVEMQ_HOME=$ACTIVEMQ_HOME/\nACTIVEMQ_DATA=/srv/mq\nexport KEY=k\nOWN=o\n" +
				"JAVA_TOOL_OPTIONS=-Dnot.exported\nset -a\nLATER=l"},
		"commands": {want: "-Da=@2? -Db=1@2 @2? ACTIVEMQ_DATA@3?",
			script: "touch $ACTIVEMQ_HOME/ran\nACTIVEMQ_OPTS=\"-Da=$(touch $ACTIVEMQ_HOME/ran) -Db=1 " +
				"`cat x`\"\nACTIVEMQ_DATA=/srv/$(hostname)"},
		"a command as the condition": {want: "-Da@1 @3?", script: "ACTIVEMQ_OPTS=-Da\n" +
			"if grep -q x y; then\nACTIVEMQ_OPTS=\"$ACTIVEMQ_OPTS -Db\"\nfi"},
		"a syntax error": {script: "\nACTIVEMQ_OPTS=\"-Dsecret",
			want: "2" + unread + "it has a syntax error"},
		"a circle": {script: ". $ACTIVEMQ_HOME/bin/setenv",
			want: "1" + unread + "it includes more than 16 files"},
		"endless growth": {want: "ACTIVEMQ_DATA@2?",
			script: "A=x;" + strings.Repeat("A=$A$A;", 60) + "\nACTIVEMQ_DATA=$ACTIVEMQ_HOME"},
	} {
		if got := describe(t, c.script, c.env); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

func TestTheLastSizeOfTheHeapWinsOverAnyPercentage(t *testing.T) {
	for options, want := range map[string]Heap{
		"-Xms8g -Xmx1g -Xmx4096M":                {Bytes: 4 << 30},
		"-XX:MaxHeapSize=2048k":                  {Bytes: 2 << 20},
		"-Xmx1000 -XX:MaxRAMPercentage=50":       {Bytes: 1000},
		"-XX:MaxRAMPercentage=62.5":              {Percent: 62.5},
		"-Xmx4GB -Xmx1.5g -Xmx99999999999t -Xmx": {},
	} {
		got, invalid := FromEnvironment(func(name string) (string, bool) {
			return map[string]string{"ACTIVEMQ_OPTS": options}[name], true
		}).Heap()
		got.Pos = (finding.Pos{})
		if got != want || (len(invalid) == 4) != (want == Heap{}) {
			t.Errorf("%s: %+v and %d invalid options, want %+v", options, got, len(invalid), want)
		}
	}
}
