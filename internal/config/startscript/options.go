package startscript

import (
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config/finding"
)

// LookupEnv finds an environment variable, as os.LookupEnv does.
type LookupEnv func(name string) (string, bool)

// optionVariables hold options for Java, in the order in which Java sees them. The last one wins.
var optionVariables = []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "ACTIVEMQ_OPTS",
	"ACTIVEMQ_SUNJMX_START", "ACTIVEMQ_SSL_OPTS", "ACTIVEMQ_DEBUG_OPTS", "_JAVA_OPTIONS"}

// memoryVariable counts only if ACTIVEMQ_OPTS is empty, or names it.
const memoryVariable = "ACTIVEMQ_OPTS_MEMORY"

// Option is one option of the java command.
type Option struct {
	// Pos is the line of the env file that adds the option, or has a variable's name as its File.
	Pos finding.Pos
	// Text may hold a secret. If Unknown is set, it is only the part before the unknown one.
	Text    string
	Unknown bool
}

// Property returns the system property that a -D option defines.
func (o Option) Property() (name, value string, isOne bool) {
	definition, isOne := strings.CutPrefix(o.Text, "-D")
	name, value, hasValue := strings.Cut(definition, "=")
	return name, value, isOne && name != "" && (hasValue || !o.Unknown)
}

// Options are the options of the java command. Of two that disagree, the later one wins.
type Options []Option

// Properties returns the system properties that the options define.
func (all Options) Properties() map[string]string {
	properties := map[string]string{}
	for _, o := range all {
		switch name, value, isOne := o.Property(); {
		case isOne && o.Unknown:
			delete(properties, name)
		case isOne:
			properties[name] = value
		}
	}
	return properties
}

// Heap is the limit of Java's heap: Bytes, or Percent of the machine's memory, or neither.
type Heap struct {
	Pos     finding.Pos
	Bytes   int64
	Percent float64
}

// The options that limit the heap.
const (
	maxHeap        = "-Xmx"
	maxHeapSize    = "-XX:MaxHeapSize="
	maxHeapPercent = "-XX:MaxRAMPercentage="
)

// LimitsHeap reports whether the option is one of those that limit the heap.
func (o Option) LimitsHeap() bool {
	return slices.ContainsFunc([]string{maxHeap, maxHeapSize, maxHeapPercent},
		func(prefix string) bool { return strings.HasPrefix(o.Text, prefix) })
}

// Heap returns the limit of the heap, and the options for it whose value Java would refuse.
func (all Options) Heap() (heap Heap, invalid []Option) {
	for _, o := range all {
		if o.Unknown || !o.LimitsHeap() {
			continue
		}
		text, isPercent := strings.CutPrefix(o.Text, maxHeapPercent)
		percent, _ := strconv.ParseFloat(text, 64) // 0 if it is no number
		bytes := size(strings.TrimPrefix(strings.TrimPrefix(o.Text, maxHeap), maxHeapSize))
		switch {
		case bytes > 0:
			heap = Heap{Pos: o.Pos, Bytes: bytes}
		case !isPercent || !(percent > 0 && percent <= 100):
			invalid = append(invalid, o)
		case heap.Bytes == 0: // a size wins, wherever it stands
			heap = Heap{Pos: o.Pos, Percent: percent}
		}
	}
	return heap, invalid
}

// size reads a number of bytes with an optional k, m, g or t. It returns 0 for anything else.
func size(text string) int64 {
	shift := 0
	if i := strings.IndexAny(text, "kKmMgGtT"); i >= 0 && i == len(text)-1 {
		shift = 10 * (1 + strings.Index("kmgt", strings.ToLower(text[i:])))
		text = text[:i]
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 || n > math.MaxInt64>>shift {
		return 0
	}
	return n << shift
}

// FromEnvironment returns the options that the environment's variables give, without any file.
func FromEnvironment(lookupEnv LookupEnv) Options {
	return optionsOf(lookupEnv, func(variable, word string) Option {
		return Option{Pos: finding.Pos{File: variable}, Text: word}
	})
}

// Property returns a system property that the variables of this process define, or "".
func Property(name string) string { return FromEnvironment(os.LookupEnv).Properties()[name] }

// optionsOf splits the variables for Java into words, and makes an option of each.
func optionsOf(lookup LookupEnv, option func(variable, word string) Option) (all Options) {
	for _, variable := range optionVariables {
		text, set := lookup(variable)
		if (!set || text == "") && variable == "ACTIVEMQ_OPTS" {
			variable = memoryVariable
			text, set = lookup(variable)
		}
		if !set {
			continue
		}
		for _, word := range words(text) {
			all = append(all, option(variable, word))
		}
	}
	return all
}

// words splits a text at white space outside quotes and removes the quotes, as the shell does to
// which the start script passes the options. A backslash is removed only where it protects a
// character that is special to that shell, so that a Windows path stays whole.
func words(text string) (all []string) {
	var word []byte
	var quote byte
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text) && escapes(text[i+1], quote):
			i++
			word = append(word, text[i])
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && strings.IndexByte(" \t\r\n", c) >= 0:
			all, word = append(all, string(word)), nil
		default:
			word = append(word, c)
		}
	}
	return slices.DeleteFunc(append(all, string(word)), func(w string) bool { return w == "" })
}

// escapes reports whether a backslash protects c, inside the given quote or, for 0, outside any.
func escapes(c, quote byte) bool {
	if runtime.GOOS == "windows" || quote == '\'' {
		return false
	}
	return strings.IndexByte("\\\"$`", c) >= 0 ||
		quote == 0 && strings.IndexByte(" '&;|<>()*?#!", c) >= 0
}
