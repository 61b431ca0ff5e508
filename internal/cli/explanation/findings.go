package explanation

import (
	"cmp"
	"io"
	"strconv"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/manage/operate"
)

// CountFindings returns a text such as "1 critical, 2 warnings", or "" if there are none.
func CountFindings(a *operate.Attention) string {
	var parts []string
	if a.Critical > 0 {
		parts = append(parts, strconv.Itoa(a.Critical)+" critical")
	}
	if a.Warnings > 0 {
		parts = append(parts, plural.Of(a.Warnings, "warning"))
	}
	if a.Notices > 0 {
		parts = append(parts, plural.Of(a.Notices, "notice"))
	}
	return strings.Join(parts, ", ")
}

// Subject names what a finding is about, without its broker.
func Subject(f *operate.Finding) string {
	if f.Part == operate.DestinationPart {
		return cmp.Or(f.Subject, "a destination") // its name may be withheld from a peer
	}
	return strings.TrimSpace(f.Part + " " + f.Subject)
}

// Cause returns the text of a finding with its reason code.
func Cause(f *operate.Finding) string {
	if f.Reason == "" {
		return f.Text
	}
	return f.Text + " (" + f.Reason + ")"
}

// PrintFinding prints an empty line, and a finding with its cause and fix.
func PrintFinding(out io.Writer, f *operate.Finding) {
	terminal.Fprintf(out, "\n%s  %s on %s\n  Cause: %s.\n", strings.ToUpper(f.Severity), Subject(f),
		f.Broker, Cause(f))
	if f.Fix != "" {
		terminal.Fprintf(out, "  To fix: %s.\n", f.Fix)
	}
}
