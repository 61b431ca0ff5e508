package bench

import (
	"flag"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/kit/need"
)

var chartFlag = flag.String("chart", "", "the directory with the tables to draw")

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

// cpuPanels has a panel for each case in the table of a comparison.
func cpuPanels(table string) (all []panel) {
	rows := tableRows(table)
	for _, cells := range rows {
		if cells[2] != cpu.name {
			continue
		}
		p := panel{title: "CPU per message: " + cells[1]}
		for i := 3; i < len(cells); i++ {
			p.add(rows[0][i], cells[i])
		}
		all = append(all, p)
	}
	return all
}

// tailPanels has a panel for each case and probe in the table of tail latency.
func tailPanels(table string) (all []panel) {
	for i, cells := range tableRows(table) {
		if i == 0 {
			continue
		}
		title := "p99.9, " + cells[0] + ": " + cells[1]
		if len(all) == 0 || all[len(all)-1].title != title {
			all = append(all, panel{title: title})
		}
		all[len(all)-1].add(cells[2], cells[5])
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
			if b.name == "Hopwire" || strings.HasSuffix(b.name, "× Hopwire") {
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

func TestDrawChart(t *testing.T) {
	need.Request(t, *chartFlag != "", "make bench-chart")
	read := func(target string) string {
		table, err := os.ReadFile(filepath.Join(*chartFlag, target+".md"))
		if err != nil {
			t.Fatalf("%v; run make %s first", err, target)
		}
		return string(table)
	}
	svg := chart("CPU per message and p99.9 of latency; shorter is better",
		append(cpuPanels(read("bench-peers")), tailPanels(read("bench-tail"))...))
	err := os.WriteFile(filepath.Join(*chartFlag, "bench-chart.svg"), []byte(svg), 0o644)
	if err != nil {
		t.Fatal(err)
	}
}

func TestBarsAreReadFromTheTables(t *testing.T) {
	got := append(cpuPanels(`| # | case | measure | Hopwire | a | b |
|---|---|---|---|---|---|
| 1 | queue | CPU | 4.00 µs |  | 20.0 µs ×5.00 (JIT 30.0 %) |
|  |  | rate | 200 k/s |  | 50.0 k/s ×4.00 |
`), tailPanels(`| case | messages | broker | p50 | p99 | p99.9 | maximum |
| quiet | few | Hopwire | 1.00 ms | 2.00 ms | 3.00 ms | 4.00 ms |
| quiet | few | a | 1.00 ms | 2.00 ms | 300 ms | 400 ms |
`)...)
	const want = "[{CPU per message: queue [{Hopwire 4.00 µs 4} {b 20.0 µs 20}]} " +
		"{p99.9, quiet: few [{Hopwire 3.00 ms 3} {a 300 ms 300}]}]"
	if fmt.Sprint(got) != want {
		t.Errorf("got %v", got)
	}
}
