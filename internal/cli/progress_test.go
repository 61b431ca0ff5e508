package cli

import (
	"strings"
	"testing"

	"hopwire/internal/manage/operate"
)

func TestTheProgressBarRedrawsOneLineAndOnlyOnATerminal(t *testing.T) {
	for onTerminal, want := range map[bool]string{false: "",
		true: "\r\x1b[K\x1b[?7l[##########                    ] 100 of 300 examined, 7 done\x1b[?7h" +
			"\r\x1b[K\x1b[?7l[##############################] 300 of 300 examined, 9 done\x1b[?7h" +
			"\r\x1b[K"} {
		var out strings.Builder
		bar := progressBar{out: &out, on: onTerminal}
		bar.show(operate.Applied{Total: 300, Examined: 100, Done: 7})
		bar.show(operate.Applied{Total: 300, Examined: 300, Done: 9})
		bar.clear()
		if out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
