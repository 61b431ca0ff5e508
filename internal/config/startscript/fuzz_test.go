package startscript

import (
	"strings"
	"testing"

	"mvdan.cc/sh/v3/syntax"

	"hopwire/internal/config/finding"
)

func FuzzEnvFile(f *testing.F) {
	f.Add(guarded)
	f.Add("set -a; f() { A=${B:-$(id)}$((1+2)); return; }; f\n" +
		`case $A in a*) export ACTIVEMQ_OPTS="-Da='b c' ${A#x} -Xmx1g";; esac; [[ -n $A ]] || . ./x`)
	f.Fuzz(func(t *testing.T, script string) {
		file, err := syntax.NewParser().Parse(strings.NewReader(script), "env")
		if err != nil {
			return
		}
		in := Installation{Directories: map[string]string{"ACTIVEMQ_HOME": "/amq"}}
		s := newShell(in, func(string) (string, bool) { return "", false }, new(finding.Log))
		s.files = maxFiles // so that it reads no file of this machine
		s.run(file.Stmts)
		options := s.result(in).Options
		options.Heap()
		for name, value := range options.Properties() {
			if isUnknown(name + value) {
				t.Errorf("the property %q=%q has the mark of an unknown value", name, value)
			}
		}
	})
}
