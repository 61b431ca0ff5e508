package checkreport

import (
	"encoding/json"
	"io"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/setup/configcheck"
)

// The types below are the output of --json. Their keys are a promise to programs;
// docs/start/configuration.md lists them. Lists are never null.

type report struct {
	Verdict        configcheck.Verdict      `json:"verdict"`
	Files          []file                   `json:"files"`
	Findings       []finding                `json:"findings"`
	NewlyReachable []configcheck.Reach      `json:"newlyReachable"`
	Notes          []string                 `json:"notes"`
	Suggestions    []configcheck.Suggestion `json:"suggestions,omitempty"`
	Production     *production              `json:"production,omitempty"`
}

type production struct {
	Ready bool               `json:"ready"`
	Items []configcheck.Item `json:"items"`
}

type file struct {
	File    string              `json:"file"`
	Broker  string              `json:"broker"`
	Verdict configcheck.Verdict `json:"verdict"`
	HTTP    []string            `json:"http,omitempty"`
}

type finding struct {
	Level       configcheck.Level `json:"level"`
	Rule        configcheck.Rule  `json:"rule,omitempty"`
	File        string            `json:"file"`
	Line        int               `json:"line"`
	Column      int               `json:"column"`
	Text        string            `json:"text"`
	Consequence string            `json:"consequence"`
	Fix         string            `json:"fix"`
	StrictOnly  bool              `json:"strictOnly,omitempty"`
}

type path struct {
	Verdict   configcheck.Verdict `json:"verdict"`
	Queue     string              `json:"queue"`
	From      string              `json:"from"`
	To        string              `json:"to"`
	Found     bool                `json:"found"`
	Hops      []hop               `json:"hops"`
	Obstacles []finding           `json:"obstacles"`
}

type hop struct {
	From      string `json:"from"`
	To        string `json:"to"`
	Connector string `json:"connector"`
	File      string `json:"file"`
	Line      int    `json:"line"`
	Reverse   bool   `json:"reverse"`
	Static    bool   `json:"static"`
}

func reportJSON(r *configcheck.Report, o Options) report {
	out := report{Verdict: r.Verdict(), Findings: findingsJSON(o.shown(r.Findings)),
		NewlyReachable: append([]configcheck.Reach{}, r.NewReach...),
		Notes:          append([]string{}, r.Notes...), Suggestions: r.Suggestions}
	if r.Production != nil {
		out.Production = &production{Ready: r.IsReady(), Items: r.Production}
	}
	for _, f := range r.Files {
		entry := file{File: f.Path, Verdict: configcheck.VerdictOf(f.Findings),
			HTTP: f.HTTP()}
		if f.Config != nil {
			entry.Broker = f.Config.Broker().Name
		}
		out.Files = append(out.Files, entry)
	}
	return out
}

func findingsJSON(findings []configcheck.Finding) []finding {
	out := []finding{}
	for _, f := range findings {
		out = append(out, finding{Level: f.Level, Rule: f.Rule, File: f.Pos.File, Line: f.Pos.Line,
			Column: f.Pos.Col, Text: f.Text, Consequence: f.Consequence, Fix: f.Fix,
			StrictOnly: f.StrictOnly})
	}
	return out
}

func pathJSON(r *configcheck.Report, p *configcheck.Path) path {
	out := path{Verdict: r.Verdict(), Queue: p.Queue, From: p.From, To: p.To, Found: p.Found,
		Hops: []hop{}, Obstacles: findingsJSON(p.Obstacles)}
	for _, h := range p.Hops {
		c := h.Connector
		out.Hops = append(out.Hops, hop{From: h.From, To: h.To, Connector: c.Name, File: c.Pos.File,
			Line: c.Pos.Line, Reverse: h.Reverse, Static: h.Static})
	}
	return out
}

func printJSON[T report | path](w io.Writer, value T) error {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false) // the texts are full of XML
	e.SetIndent("", "  ")
	if err := e.Encode(value); err != nil {
		return err
	}
	_, err := terminal.Fprintf(w, "%s", terminal.JSON([]byte(text.String())))
	return err
}
