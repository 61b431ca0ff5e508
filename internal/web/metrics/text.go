package metrics

import (
	"bufio"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// kind is the type of a metric.
type kind string

const (
	gauge   kind = "gauge"
	counter kind = "counter"
)

// text writes Prometheus's text format.
type text struct {
	out  *bufio.Writer
	name string // of the current family
}

var buffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64<<10) }}

func newText(to io.Writer) *text {
	t := &text{out: buffers.Get().(*bufio.Writer)}
	t.out.Reset(to)
	return t
}

func (t *text) close() {
	_ = t.out.Flush() // the client may have gone
	t.out.Reset(nil)
	buffers.Put(t.out)
}

// family begins a metric. Its samples must follow before the next family.
func (t *text) family(name string, k kind, help string) {
	t.name = name
	for _, part := range [...]string{"# HELP ", name, " ", help, "\n# TYPE ", name, " ", string(k),
		"\n"} {
		_, _ = t.out.WriteString(part)
	}
}

// sample writes a value of the current family. labelText is "" or a result of labels.
func (t *text) sample(labelText string, value float64) {
	line := append(append(append(t.out.AvailableBuffer(), t.name...), labelText...), ' ')
	if whole := int64(value); float64(whole) == value {
		line = strconv.AppendInt(line, whole, 10)
	} else {
		line = strconv.AppendFloat(line, value, 'g', -1, 64)
	}
	_, _ = t.out.Write(append(line, '\n'))
}

// single writes a family with one sample.
func (t *text) single(name string, k kind, help string, value float64) {
	t.family(name, k, help)
	t.sample("", value)
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// labels formats label names and values, which are given in turn.
func labels(pairs ...string) string {
	var out strings.Builder
	separator := "{"
	for pair := range slices.Chunk(pairs, 2) {
		// A value that is not UTF-8 would make Prometheus refuse the whole scrape.
		value := labelEscaper.Replace(strings.ToValidUTF8(pair[1], "\uFFFD"))
		out.WriteString(separator + pair[0] + `="` + value + `"`)
		separator = ","
	}
	out.WriteByte('}')
	return out.String()
}

// column is a metric that has one sample for each element of a list.
type column[T any] struct {
	name  string
	kind  kind
	help  string
	value func(*T) float64
}

// row is an element of a list, with its labels.
type row[T any] struct {
	labels string
	of     *T
}

// writeTable writes a family for each column, unless there are no rows.
func writeTable[T any](t *text, prefix string, columns []column[T], rows []row[T]) {
	if len(rows) == 0 {
		return
	}
	for _, c := range columns {
		t.family(prefix+c.name, c.kind, c.help)
		for _, r := range rows {
			t.sample(r.labels, c.value(r.of))
		}
	}
}

func flag(set bool) float64 {
	if set {
		return 1
	}
	return 0
}

func seconds(ms int64) float64 { return float64(ms) / 1000 }

// ratio returns a usage as a part of its limit, or 0 if there is no limit.
func ratio(used, limit int64) float64 {
	if limit <= 0 {
		return 0
	}
	return float64(used) / float64(limit)
}
