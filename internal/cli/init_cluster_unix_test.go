//go:build unix

package cli

import (
	"os/exec"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

func TestEnvShFindsItsFolderOrSaysSo(t *testing.T) {
	t.Parallel()
	dir := newCluster(t, "--hosts", "a")
	for script, want := range map[string]string{
		"cd applications; . ./env.sh":                   "/applications/ca.pem",
		`f() { eval "$(cat applications/env.sh)"; }; f`: "cd to the directory", // no path, as in dash
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", script+`; echo "$HOPWIRE_BROKER_CA"`)
		cmd.Dir = dir
		if out := string(must.Get(cmd.CombinedOutput())(t)); !strings.Contains(out, want) {
			t.Errorf("%s printed %q, want %q", script, out, want)
		}
	}
}
