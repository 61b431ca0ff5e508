package cli

import (
	"strings"
	"testing"

	"hopwire/internal/cli/command"
)

func TestTheProgressBarRedrawsOneLineAndOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	for onTerminal, want := range map[bool]string{false: "",
		true: "\r\x1b[K\x1b[?7l[##########                    ] 100 of 300 examined, 7 done\x1b[?7h" +
			"\r\x1b[K\x1b[?7l[##############################] 300 of 300 examined, 9 done\x1b[?7h" +
			"\r\x1b[K"} {
		var out strings.Builder
		bar := command.Progress{Out: &out, On: onTerminal}
		bar.ShowBar(100, 300, 7)
		bar.ShowBar(300, 300, 9)
		bar.Clear()
		if out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
