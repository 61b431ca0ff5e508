package cli

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestConnectorsAreSteeredByHandAndAddedOnlyWhereAllowed(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	for _, name := range []string{"open", "shut"} {
		s, err := hopwire.Parse(name, `<broker xmlns="http://activemq.apache.org/schema/core"
			persistent="false" brokerName="`+name+`"/>`,
			hopwire.Options{AllowNewConnectors: name == "open", Log: slog.New(slog.DiscardHandler)})
		must.OK(t, err)
		inproc.Run(t, s)
	}
	file := filepath.Join(t.TempDir(), "nc.xml")
	text := `<networkConnector name="nc" uri="dns://localhost:1" autoStart="false"/>`
	// It is saved as Windows PowerShell does it, in UTF-16 with a byte order mark.
	wide := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	must.OK(t, os.WriteFile(file, []byte(wide), 0o600))
	expect(t, exitUsage, `select one with --broker`, "connector", "add", file)
	expect(t, exitFailed, `--allow-new-connectors`, "connector", "add", file, "-b", "shut")
	expect(t, exitDone, `\A[^\n]*stays stopped[^\n]*\n[^\n]* was added[^\n]*\n\z`,
		"connector", "add", file, "-b", "open")
	expect(t, exitDone, `nc was stopped`, "connector", "stop", "nc", "-b", "open")
	expect(t, exitDone, `STOPPED`, "status")
	expect(t, exitDone, `nc was started`, "connector", "start", "nc", "-b", "open")
	expect(t, exitDone, `DISCOVERING.* found`, "status")
	expect(t, exitDone, `nc was removed`, "connector", "remove", "nc", "-b", "open")
	expect(t, exitFailed, `has no network connector nc`, "connector", "stop", "nc", "-b", "open")
}
