package bench

import (
	"flag"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"hopwire/test/kit/must"
)

var chartFlag = flag.Bool("chart", false, "draw the charts of the manual again")

// panel is a group of bars with a common scale, which starts at 0.
type panel struct {
	title string
	bars  []bar
}

type bar struct {
	name, label string
	value       float64
}

// add adds a bar for a cell that starts with a number and its unit. Other cells get none.
func (p *panel) add(name, cell string) {
	b, unit := bar{name: name}, ""
	if _, err := fmt.Sscan(cell, &b.value, &unit); err == nil {
		b.label = digits(b.value) + " " + unit
		p.bars = append(p.bars, b)
	}
}

// tableRows returns the cells of a Markdown table, starting with those of its header.
func tableRows(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		if cells, ok := strings.CutPrefix(line, "| "); ok {
			rows = append(rows, strings.Split(strings.TrimSuffix(cells, " |\n"), " | "))
		}
	}
	return rows
}

// section returns the rows of the first table below a heading of a page.
func section(page, heading string) [][]string {
	_, rest, _ := strings.Cut(page, "\n## "+heading+"\n")
	_, table, _ := strings.Cut(rest, "\n|")
	table, _, _ = strings.Cut(table, "\n\n")
	return tableRows("|" + table + "\n")
}

// chartedPatterns are the titles of the patterns that most applications have.
var chartedPatterns = []string{"one sender waits for each confirmation", "40 such senders",
	"6 transacted listeners: receive, send, commit", "2 XA sessions: receive, send, prepare, commit",
	"request and reply, with a temporary queue each", "a virtual topic with 20 queues, for each send"}

// patternPanels has a panel for each of the chartedPatterns, with a bar for each broker.
func patternPanels(rows [][]string) (all []panel) {
	for _, cells := range rows {
		if !slices.Contains(chartedPatterns, cells[0]) {
			continue
		}
		p := panel{title: cells[0]}
		for i := 1; !strings.HasPrefix(rows[0][i], "CPU"); i++ {
			rate, _, _ := strings.Cut(cells[i], " ")
			if value, err := strconv.ParseFloat(strings.ReplaceAll(rate, ",", ""), 64); err == nil {
				p.bars = append(p.bars, bar{name: rows[0][i], label: rate, value: value})
			}
		}
		all = append(all, p)
	}
	return all
}

// cpuPanels has a panel for each row that measures CPU time.
func cpuPanels(rows [][]string) (all []panel) {
	for _, cells := range rows {
		title, isCPU := strings.CutSuffix(cells[1], ", CPU")
		if !isCPU {
			continue
		}
		p := panel{title: title}
		for i := 2; i < len(cells); i++ {
			p.add(rows[0][i], cells[i])
		}
		all = append(all, p)
	}
	return all
}

// chart draws the panels in two columns, in colours that suit light and dark backgrounds.
func chart(title string, panels []panel) string {
	const width, line, names, longest = 440, 20, 130, 220 // pixels
	var body strings.Builder
	top, bottom := 0, 0
	for i, p := range panels {
		if i%2 == 0 {
			top = bottom
		}
		x, y, most := i%2*width, top+line, 0.0
		fmt.Fprintf(&body, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", x, y,
			html.EscapeString(p.title))
		for _, b := range p.bars {
			most = max(most, b.value)
		}
		for _, b := range p.bars {
			y += line
			length, colour := max(1, int(longest*b.value/most)), "#8c959f"
			if strings.Contains(b.name, "Hopwire") {
				colour = "#2f81f7"
			}
			fmt.Fprintf(&body, `<text x="%d" y="%d">%s</text>`, x, y, html.EscapeString(b.name))
			fmt.Fprintf(&body, `<rect x="%d" y="%d" width="%d" height="14" fill="%s"/>`, x+names, y-12,
				length, colour)
			fmt.Fprintf(&body, `<text x="%d" y="%d">%s</text>`+"\n", x+names+length+6, y, b.label)
		}
		bottom = max(bottom, y+line)
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" `+
		`viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="12" fill="#777f89">`+"\n"+
		"<title>%s</title>\n%s</svg>\n",
		2*width, bottom, title, &body)
}

func TestTheChartsShowTheFiguresOfTheManual(t *testing.T) {
	docs := filepath.Join("..", "..", "docs")
	page := string(must.Get(os.ReadFile(filepath.Join(docs, "reference", "benchmarks.md")))(t))
	patterns := patternPanels(section(page, "What applications get"))
	costs := cpuPanels(section(page, "One queue"))
	if len(patterns) != len(chartedPatterns) || len(costs) != 2 {
		t.Fatalf("the tables have the patterns %v and the costs %v", patterns, costs)
	}
	for name, svg := range map[string]string{
		"applications.svg": chart("Operations a second; longer is better", patterns),
		"performance.svg":  chart("CPU for each message; shorter is better", costs),
	} {
		path := filepath.Join(docs, "images", name)
		if *chartFlag {
			must.OK(t, os.WriteFile(path, []byte(svg), 0o644))
		}
		if drawn, _ := os.ReadFile(path); string(drawn) != svg {
			t.Errorf("%s is out of date; run make bench-chart", name)
		}
	}
}
