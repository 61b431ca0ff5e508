package network

import (
	"strings"

	"github.com/cockroachdb/datadriven"
)

// Commands reassembles the commands of a block, whose first line datadriven has already parsed.
func Commands(d *datadriven.TestData) string {
	first := []string{d.Cmd}
	for _, a := range d.CmdArgs {
		if len(a.Vals) > 0 {
			a.Key += "=(" + strings.Join(a.Vals, ",") + ")"
		}
		first = append(first, a.Key)
	}
	return strings.Join(first, " ") + "\n" + d.Input
}
