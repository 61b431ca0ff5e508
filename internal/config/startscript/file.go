package startscript

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/config/finding"
)

// maxFileBytes limits an env file. ActiveMQ's own has 6 kB.
const maxFileBytes = 256 << 10

// Installation says where to look for the env file.
type Installation struct {
	// Directories are the values of ACTIVEMQ_HOME, _BASE, _CONF, _DATA and _TMP before the file is
	// read, by the variable's name.
	Directories map[string]string
	// Root is put before the paths of system-wide files. It is "" except in tests.
	Root string
	// ReadRemote reads the files of an installation on another machine. It is nil for this machine.
	ReadRemote func(path string) ([]byte, error)
}

// Java has the options, variables and directories that the start script passes to the JVM.
type Java struct {
	File string // the env file; "" if there is none
	// Options are those of the file, followed by those of the environment, which therefore win.
	Options Options
	// Directories are those of Installation.Directories that the file changes.
	Directories map[string]string
	// Exported are the variables that the file adds to Java's environment.
	Exported map[string]string
	// Unknown has the line of each directory and exported variable that depends on a command.
	Unknown map[string]finding.Pos
	// NotUTF8 has the lines whose value is unknown because it is not valid UTF-8.
	NotUTF8 []finding.Pos
}

// Read reads the environment, and the first env file of the installation that sets anything for
// Java. It logs the files that it cannot read.
func Read(in Installation, lookupEnv LookupEnv, log *finding.Log) *Java {
	for _, path := range in.candidates(lookupEnv) {
		s := newShell(in, lookupEnv, log)
		s.include(path)
		if j := s.result(in); len(j.Options)+len(j.Directories)+len(j.Exported)+len(j.Unknown) > 0 {
			j.File = path
			j.Options = append(j.Options, FromEnvironment(lookupEnv)...)
			return j
		}
	}
	return &Java{Options: FromEnvironment(lookupEnv)}
}

// candidates returns the env files that exist, in the order in which the start script tries them.
func (in Installation) candidates(lookupEnv LookupEnv) (paths []string) {
	bin := filepath.Join(in.Directories["ACTIVEMQ_HOME"], "bin")
	switch {
	case in.DebianInstance() != "":
		paths = in.debianOptions()
	case bin == "/bin", bin == "/usr/bin": // where env is the system's program
		return nil
	case in.exists(filepath.Join(bin, "activemq")): // without it, these files are another broker's
		paths = []string{in.Root + "/etc/default/activemq"}
		if home, _ := lookupEnv("HOME"); home != "" {
			paths = append(paths, filepath.Join(home, ".activemqrc"))
		}
	}
	paths = append(paths, filepath.Join(bin, "setenv"), filepath.Join(bin, "env"))
	return slices.DeleteFunc(paths, func(path string) bool { return !in.exists(path) })
}

// exists reports whether a file is known to exist.
func (in Installation) exists(path string) bool {
	if in.ReadRemote != nil {
		_, err := in.ReadRemote(path)
		return err == nil
	}
	_, err := os.Lstat(path)
	return err == nil
}

// result returns what the variables hold after the file has been read.
func (s *shell) result(in Installation) *Java {
	j := &Java{Directories: map[string]string{}, Exported: map[string]string{},
		Unknown: map[string]finding.Pos{}, NotUTF8: s.notUTF8}
	j.Options = optionsOf(s.forJava, func(_, word string) Option {
		known, at, unknown := s.cutUnknown(word)
		if !unknown {
			at = s.origins[word]
		}
		return Option{Pos: at, Text: known, Unknown: unknown}
	})
	for _, name := range slices.Sorted(maps.Keys(s.assigned)) {
		before, isDirectory := in.Directories[name]
		value, at, unknown := s.cutUnknown(s.assigned[name])
		switch {
		case !isDirectory && !s.exported[name], slices.Contains(optionVariables, name):
		case unknown:
			j.Unknown[name] = at
		case !isDirectory:
			j.Exported[name] = value
		case value != "" && filepath.Clean(value) != filepath.Clean(before):
			j.Directories[name] = value
		}
	}
	return j
}

// forJava finds a variable with options that the file has set. Java's own must be exported.
func (s *shell) forJava(name string) (string, bool) {
	value, set := s.assigned[name]
	if !set && name == "ACTIVEMQ_OPTS" { // it decides whether the variable for memory counts
		if given, _ := s.lookupEnv(name); given != "" {
			return " ", true
		}
	}
	if !strings.HasPrefix(name, "ACTIVEMQ_") && !s.exported[name] {
		return "", false
	}
	return value, set
}

// readText reads a shell script. The error does not name the file.
func (in Installation) readText(path string) (string, error) {
	if in.ReadRemote != nil {
		data, err := in.ReadRemote(path)
		return charset.Text(data), cmp.Or(errors.Unwrap(err), err)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return "", errors.New("not a regular file")
	}
	f, err := os.Open(path)
	if e, failed := errors.AsType[*fs.PathError](err); failed {
		return "", e.Err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	switch {
	case err != nil:
		return "", err
	case len(data) > maxFileBytes:
		return "", fmt.Errorf("larger than %d bytes", maxFileBytes)
	}
	text := charset.Text(data)
	if strings.ContainsRune(text, 0) {
		return "", errors.New("not a text in UTF-8")
	}
	return text, nil
}
