// Package service reads the systemd unit of the packages, so that a command which is given the
// service's activemq.xml sees the directories and variables that the service sees. It reads the
// unit's files itself, because systemd need not run, as in a rescue system.
package service

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"hopwire/internal/config/spring"
)

const unitName = "hopwire.service"

// unitPath has the directories of systemd.unit(5). An earlier one takes precedence.
var unitPath = []string{"/etc/systemd/system", "/run/systemd/system",
	"/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// Service is what the unit and its drop-ins say about the broker's process.
type Service struct {
	User, Group string
	Directory   string // the working directory
	Variables   map[string]string
	Defines     map[string]string // the -D options
	Command     []string          // the program and its arguments
	ExtraGroups []string
	// Unread is why a file with further variables could not be read, or nil.
	Unread error

	stateDirectory string
}

// Of returns the service that runs a configuration file, or nil if there is none.
func Of(file string) *Service { return find(unitPath, file) }

func find(dirs []string, file string) *Service {
	given, err := os.Stat(file)
	if err != nil {
		return nil
	}
	s := readSettings(dirs).service(spring.ReadRegularFile)
	namesFile := func(arg string) bool {
		path := strings.TrimPrefix(strings.TrimPrefix(arg, "xbean:"), "file:")
		if !filepath.IsAbs(path) {
			path = filepath.Join(s.Directory, path)
		}
		info, err := os.Stat(path)
		return err == nil && os.SameFile(info, given)
	}
	if !slices.ContainsFunc(s.Command, namesFile) {
		return nil
	}
	return s
}

// Parse returns the service of another machine. text is the unit, followed by its drop-ins, as
// systemctl cat prints them. readFile reads an EnvironmentFile on that machine.
func Parse(text []byte, readFile func(path string) ([]byte, error)) *Service {
	all := settings{}
	all.add(text)
	return all.service(readFile)
}

// settings has the values of each key of the section [Service], in their order.
type settings map[string][]string

func (s settings) last(key string) string {
	if len(s[key]) == 0 {
		return ""
	}
	return s[key][len(s[key])-1]
}

func (s settings) words(key string) []string { return split(strings.Join(s[key], " ")) }

func (s settings) service(readFile func(path string) ([]byte, error)) *Service {
	out := &Service{User: s.last("User"), Group: s.last("Group"),
		Directory:      path.Join("/", strings.TrimPrefix(s.last("WorkingDirectory"), "-")),
		stateDirectory: path.Join("/var/lib", s.last("StateDirectory")),
		ExtraGroups:    s.words("SupplementaryGroups")}
	out.readVariables(s, readFile)
	out.Command = out.expand(s.words("ExecStart"))
	out.Defines = definesIn(out.Command)
	return out
}

// add applies the text of a unit or a drop-in. Like systemd, it skips what it cannot read.
func (s settings) add(text []byte) {
	options, _ := unit.DeserializeOptions(bytes.NewReader(text))
	for _, o := range options {
		switch {
		case o.Section != "Service":
		case o.Value == "":
			delete(s, o.Name)
		default:
			s[o.Name] = append(s[o.Name], strings.ReplaceAll(o.Value, "\\\n", " "))
		}
	}
}

// readSettings reads the unit, and then its drop-ins in the order of their names.
func readSettings(dirs []string) settings {
	files := map[string]string{} // the unit has the key "", which sorts first
	for _, dir := range slices.Backward(dirs) {
		path := filepath.Join(dir, unitName)
		_, err := os.Stat(path)
		if err == nil && !isMasked(path) {
			files[""] = path
		}
		dropIns, _ := filepath.Glob(path + ".d/*.conf") // the pattern is valid
		for _, dropIn := range dropIns {
			files[filepath.Base(dropIn)] = dropIn
		}
	}
	all := settings{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		// Like systemd, this goes on without what it cannot read.
		data, _ := spring.ReadRegularFile(files[name])
		all.add(data)
	}
	return all
}

// isMasked reports whether a unit is only a link that keeps the service from starting.
func isMasked(path string) bool {
	target, _ := os.Readlink(path) // "" for a file
	return target == os.DevNull
}

func (s *Service) readVariables(all settings, readFile func(path string) ([]byte, error)) {
	s.Variables = map[string]string{}
	for _, word := range all.words("Environment") {
		name, value, _ := strings.Cut(word, "=")
		s.Variables[name] = value
	}
	for _, path := range all["EnvironmentFile"] {
		data, err := readFile(strings.TrimPrefix(path, "-"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			s.Unread = err
		}
		maps.Copy(s.Variables, ParseEnvironment(data))
	}
	for _, name := range all.words("UnsetEnvironment") {
		delete(s.Variables, name)
	}
}

// expand replaces variables in a command line: $NAME as a word by its words, ${NAME} by its text.
func (s *Service) expand(words []string) (args []string) {
	for _, word := range words {
		text := os.Expand(word, func(name string) string { return s.Variables[name] })
		switch {
		case strings.Contains(word, "${"):
			args = append(args, text)
		case strings.HasPrefix(word, "$"):
			args = append(args, split(text)...)
		default:
			args = append(args, word)
		}
	}
	return args
}

func definesIn(args []string) map[string]string {
	defines := map[string]string{}
	previous := ""
	for _, arg := range args {
		text := strings.TrimPrefix(strings.TrimPrefix(arg, "-D"), "--define=")
		name, value, isPair := strings.Cut(text, "=")
		if isPair && (text != arg || previous == "-D" || previous == "--define") {
			defines[name] = value
		}
		previous = arg
	}
	return defines
}

// quoted matches a text in either kind of quotes.
const quoted = `"(?:[^"\\]|\\(?s:.))*"|'[^']*'`

// split returns the words of a setting, without their quotes.
func split(text string) (words []string) {
	quotes := regexp.MustCompile(quoted)
	for _, word := range regexp.MustCompile(`(?:`+quoted+`|\S)+`).FindAllString(text, -1) {
		words = append(words, quotes.ReplaceAllStringFunc(word, unquote))
	}
	return words
}

func unquote(text string) string {
	inner := text[1 : len(text)-1]
	if text[0] == '\'' {
		return inner
	}
	return strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`", "\\\n", "").Replace(inner)
}

// ParseEnvironment returns the variables of an EnvironmentFile, as systemd.exec(5) describes it.
// Their names are valid in a shell.
func ParseEnvironment(data []byte) map[string]string {
	assignment := regexp.MustCompile(`(?m)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*(` + quoted +
		`)?((?:\\(?s:.)|.)*)`)
	escape := regexp.MustCompile(`\\\n|\\(.)`)
	variables := map[string]string{}
	for _, match := range assignment.FindAllStringSubmatch(string(data), -1) {
		value := escape.ReplaceAllString(strings.TrimSpace(match[3]), "$1")
		if match[2] != "" {
			value = unquote(match[2]) + value
		}
		variables[match[1]] = value
	}
	return variables
}
