// Package checkreport prints the results of `hopwire check`, as text and as JSON.
package checkreport

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/config"
	"hopwire/internal/setup/configcheck"
)

// Options choose the form of a report.
type Options struct {
	All  bool // list harmless findings, too
	JSON bool
}

// shown returns the findings to list.
func (o Options) shown(findings []configcheck.Finding) []configcheck.Finding {
	return slices.DeleteFunc(slices.Clone(findings),
		func(f configcheck.Finding) bool { return f.Level == configcheck.Harmless && !o.All })
}

// Report prints the findings, a summary and, as the last line, the verdict.
func Report(w io.Writer, r *configcheck.Report, o Options) error {
	if o.JSON {
		return printJSON(w, reportJSON(r, o))
	}
	for _, f := range o.shown(r.Findings) {
		printFinding(w, string(f.Level)+": ", f)
		if f.StrictOnly && r.Tolerated > 0 {
			terminal.Fprintln(w, "    This fails the checklist only with --strict.")
		}
		terminal.Fprintln(w)
	}
	for _, f := range r.Files {
		if f.Config == nil {
			continue
		}
		terminal.Fprintf(w, "%s: broker %s, with the defaults of ActiveMQ %s", f.Path,
			f.Config.Broker().Name, defaultsOf(f.Config))
		if len(r.Files) > 1 {
			terminal.Fprintf(w, ": %s", configcheck.VerdictOf(f.Findings))
		}
		terminal.Fprintln(w)
		if file := f.Config.EnvFile; file != "" {
			terminal.Fprintf(w, "    Takes Java options and directories from %s.\n", file)
		}
		if r.Production == nil {
			printHTTP(w, f)
		}
	}
	for _, note := range r.Notes {
		prefix := "note: "
		for line := range strings.SplitSeq(note, "\n") {
			terminal.Fprintln(w, prefix+line)
			prefix = "    "
		}
	}
	printSuggestions(w, r.Suggestions)
	terminal.Fprintln(w, summary(r.Findings, o))
	_, err := terminal.Fprintln(w, r.Verdict())
	if err != nil || r.Production == nil {
		return err
	}
	return printProduction(w, r)
}

func printSuggestions(w io.Writer, all []configcheck.Suggestion) {
	if len(all) == 0 {
		return
	}
	terminal.Fprintln(w)
	terminal.Fprintln(w, "These optional edits would give stronger guarantees:")
	for i, s := range all {
		terminal.Fprintf(w, "%2d. On %s: %s.\n", i+1, s.BrokerList(), s.Edit)
		terminal.Fprintf(w, "    Effect: %s.\n    Price: %s.\n", s.Effect, s.Price)
	}
	terminal.Fprintln(w)
}

// printProduction prints the checklist and, as the last line, its verdict.
func printProduction(w io.Writer, r *configcheck.Report) error {
	terminal.Fprintln(w)
	for _, item := range r.Production {
		result := "ok"
		if !item.Passed {
			result = "FAILED"
		}
		terminal.Fprintf(w, "%-6s  %s\n", result, item.Text)
	}
	terminal.Fprintln(w, "Files cannot show backups, monitoring, free space or the flags of hopwire"+
		" start; see docs/operating/checklist.md.")
	if r.Tolerated > 0 {
		terminal.Fprintf(w, "warning: %s above would fail the checklist with --strict\n",
			plural.Of(r.Tolerated, "risk"))
	}
	verdict := "ready for production"
	if !r.IsReady() {
		verdict = "not " + verdict
	}
	_, err := terminal.Fprintln(w, verdict)
	return err
}

// printHTTP says what Hopwire serves in place of ActiveMQ's web server.
func printHTTP(w io.Writer, f *configcheck.File) {
	urls := f.HTTP()
	if len(urls) == 0 {
		return
	}
	login := "without a login"
	switch web := f.Config.Web; {
	case web.JAAS != nil:
		login = "to the users of realm " + web.JAAS.PasswordRealm
	case web.Users != "":
		login = "to the users of " + web.Users
	case f.Config.Broker().DemandsLogins():
		login = "to the broker's own users"
	}
	if f.Config.Web.Clients.AreLocal() {
		login += ", on this machine only"
	}
	terminal.Fprintf(w, "    Serves %s %s:\n", strings.Join(urls, " and "), login)
	messages := "and, with --http-messages, /api/message."
	if f.Config.Web.HasAPI {
		messages = "and /api/message."
	}
	terminal.Fprintln(w, "    Hopwire's console and API, /metrics, /api/jolokia, /admin/xml "+messages)
	terminal.Fprintln(w, "    A cookie keeps a topic's consumer there, as in ActiveMQ, only with"+
		" --http-message-sessions.")
	if files := f.Config.Web.Files; files != nil {
		terminal.Fprintf(w, "    /fileserver keeps the bodies of blob messages in %s.\n", files.Dir)
	}
	terminal.Fprintln(w, "    ActiveMQ's other /admin pages are not served. A jolokia-access.xml"+
		" restricts only /api/jolokia.")
}

func defaultsOf(c *config.Config) string {
	switch {
	case c.Compat >= 6:
		return "5.18 and later"
	case c.CompatGiven:
		return "5.17"
	}
	return "5.17 (--compat=6 for later versions)"
}

func printFinding(w io.Writer, label string, f configcheck.Finding) {
	terminal.Fprintf(w, "%s: %s%s\n", place(f.Pos), label, f.Text)
	if f.Consequence != "" {
		terminal.Fprintf(w, "    Consequence: %s.\n", f.Consequence)
	}
	if f.Fix != "" {
		terminal.Fprintf(w, "    To fix: %s%s\n", f.Fix, stop(f.Fix))
	}
}

// stop returns the full stop that ends a sentence, unless it is a question.
func stop(sentence string) string {
	if strings.HasSuffix(sentence, "?") {
		return ""
	}
	return "."
}

// place returns file:line, or the file alone for a finding about all of it.
func place(p config.Pos) string {
	if p.Line == 0 {
		return p.File
	}
	return fmt.Sprintf("%s:%d", p.File, p.Line)
}

// summary counts the findings of each level.
func summary(findings []configcheck.Finding, o Options) string {
	count := map[configcheck.Level]int{}
	for _, f := range findings {
		count[f.Level]++
	}
	text := fmt.Sprintf("%s, %s not served, %s, %s", plural.Of(count[configcheck.Error], "error"),
		plural.Of(count[configcheck.NotServed], "feature"),
		plural.Of(count[configcheck.Differs], "difference"), plural.Of(count[configcheck.Risk], "risk"))
	if n := count[configcheck.Harmless]; n > 0 {
		text += ", " + plural.Of(n, "harmless setting")
		if !o.All {
			text += " (shown with --all)"
		}
	}
	return text
}

// Path prints a route, or why there is none.
func Path(w io.Writer, r *configcheck.Report, p *configcheck.Path, o Options) error {
	if o.JSON {
		return printJSON(w, pathJSON(r, p))
	}
	route := []string{p.From}
	for _, h := range p.Hops {
		how := "on demand"
		if h.Static {
			how = "statically"
		}
		if h.Reverse {
			how += ", in the reverse direction of a duplex bridge"
		}
		terminal.Fprintf(w, "%s: network connector %s forwards from %s to %s %s\n",
			place(h.Connector.Pos), h.Connector.Name, h.From, h.To, how)
		route = append(route, h.To)
	}
	for _, f := range p.Obstacles {
		printFinding(w, "", f)
	}
	if r.Verdict() == configcheck.Refused {
		terminal.Fprintln(w, "The files have errors, and connectors with an error are left out."+
			" Run the check without --path to see them.")
	}
	var err error
	if p.Found {
		_, err = terminal.Fprintf(w, "route for queue %s: %s\n", p.Queue, strings.Join(route, " -> "))
	} else {
		_, err = terminal.Fprintf(w, "no route for queue %s from %s to %s\n", p.Queue, p.From, p.To)
	}
	return err
}
