package command

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/manage"
)

// JSONFlag is the option of commands that have output for programs.
type JSONFlag struct {
	JSON bool `help:"Print JSON."`
}

// WriteJSON prints a value of package manage. Main reports write errors.
func WriteJSON[T any](out io.Writer, value T) {
	if text, err := json.MarshalIndent(value, "", "  "); err == nil {
		terminal.Fprintf(out, "%s\n", terminal.JSON(text))
	}
}

// PrintRow writes the cells of a table's row to a tabwriter. An empty cell becomes a dash.
func PrintRow(w io.Writer, cells []string) {
	for i, cell := range cells {
		end := terminal.Text("\t")
		if i == len(cells)-1 {
			end = "\n"
		}
		terminal.Fprintf(w, "%s%s%s", TextIf(i == 0, "  "), cmp.Or(strings.ReplaceAll(cell, "\t",
			" "),
			"-"), end)
	}
}

// Notes joins the texts that are not empty.
func Notes(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), ", ")
}

// Listing is one broker's part of the output of --json.
type Listing[T any] struct {
	Broker string         `json:"broker"`
	Items  manage.List[T] `json:"items"`
}
