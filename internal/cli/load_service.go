package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/service"
)

// serviceFile is the configuration of the packaged service, as the argument of a command.
type serviceFile struct {
	*service.Service
	path    string            // absolute, because the working directory changes
	defines map[string]string // the service's, and over them the command's
	callers []string          // the caller's files that callersPath has found
}

// serviceFileIn returns the service's file if that is a command's only file. It returns nil if the
// user runs that file without the service: with a directory of their own, or with data beside it.
func serviceFileIn(args []string, defines map[string]string, warnings io.Writer) *serviceFile {
	if len(args) != 1 {
		return nil
	}
	path, _ := fileOf(args[0]) // the command reports that error
	s := service.Of(path)
	if s == nil {
		return nil
	}
	isGiven := false
	for property, variable := range map[string]string{"activemq.base": "ACTIVEMQ_BASE",
		"activemq.data": "ACTIVEMQ_DATA"} {
		given := cmp.Or(defines[property], os.Getenv(variable))
		own := cmp.Or(s.Defines[property], s.Variables[variable])
		if given != "" && filepath.Clean(given) != filepath.Clean(own) {
			return nil
		}
		isGiven = isGiven || given != ""
	}
	f := &serviceFile{Service: s, path: path, defines: maps.Clone(s.Defines)}
	maps.Copy(f.defines, defines)
	for _, property := range pathProperties {
		if value := defines[property]; value != "" {
			f.defines[property] = f.callersPath(value)
		}
	}
	if !isGiven && f.hasDataBeside() && !f.hasRun() {
		f.warnOfDataBeside(warnings)
		return nil
	}
	return f
}

func hasEntries(dir string) bool {
	entries, _ := os.ReadDir(dir) // none if it is missing
	return len(entries) > 0
}

// dataBeside is where a broker has its data if it was started without the service's variables.
func (f *serviceFile) dataBeside() string { return filepath.Join(filepath.Dir(f.path), "data") }

func (f *serviceFile) hasDataBeside() bool {
	base := f.Variables["ACTIVEMQ_BASE"]
	return base != "" && filepath.Join(base, "data") != f.dataBeside() && hasEntries(f.dataBeside())
}

func (f *serviceFile) warnOfDataBeside(warnings io.Writer) {
	terminal.Fprintf(warnings, "warning: this command uses %s, which the service does not read; to"+
		" use the service's store, move that away\n", f.dataBeside())
}

func (f *serviceFile) hasRun() bool { return hasEntries(f.Directory) }

// enter makes this process work as the service does, until leave is called.
func (f *serviceFile) enter(warnings io.Writer) (leave func() error, err error) {
	if f.Unread != nil {
		terminal.Fprintf(warnings, "warning: some of the service's variables are unknown: %v; run the"+
			" command as root\n", f.Unread)
	}
	if f.hasDataBeside() {
		terminal.Fprintf(warnings, "warning: neither the service nor this command uses %s; to select"+
			" it, add -D activemq.base=%s\n", f.dataBeside(), shellQuote(filepath.Dir(f.path)))
	}
	leave, err = f.Enter()
	if err != nil {
		return nil, command.FileError{Err: fmt.Errorf("%s belongs to the service, whose directory and"+
			" user this command needs: %w; run it with sudo, or with sudo -u %s", f.path, err,
			cmp.Or(f.User, "root"))}
	}
	return leave, nil
}

// update replaces a command's arguments by those that it needs after enter.
func (f *serviceFile) update(files []string, defines *map[string]string, paths []*string) {
	files[0] = f.path
	*defines = f.defines
	for _, path := range paths {
		*path = f.callersPath(*path)
	}
}

// adoptService makes the rest of a command work as the service does, if files has only the
// service's file. It updates files, defines and the paths in other flags. Every command that takes
// a broker's file calls it.
func adoptService(files []string, defines *map[string]string, warnings io.Writer,
	paths ...*string) error {
	f := serviceFileIn(files, *defines, warnings)
	if f == nil {
		return nil
	}
	f.update(files, defines, paths)
	_, err := f.enter(warnings)
	return err
}

// adoptServiceForCheck is adoptService for a command that is of use without the store.
func adoptServiceForCheck(files []string, defines *map[string]string, warnings io.Writer,
	paths ...*string) {
	f := serviceFileIn(files, *defines, warnings)
	if f == nil {
		return
	}
	f.update(files, defines, paths)
	if err := f.enterForCheck(warnings); err != nil {
		terminal.Fprintln(warnings, "warning:", err)
	}
}

// adoptService lets a start by hand run on the service's store. A broker that has always been
// started by hand keeps its own store, and so does one that systemd has started.
func (c *startCommand) adoptService(warnings io.Writer) error {
	if c.Check {
		adoptServiceForCheck(c.Files, &c.Define, warnings, c.paths()...)
		return nil
	}
	hasBase := os.Getenv("ACTIVEMQ_BASE") != "" || c.Define["activemq.base"] != ""
	if hasBase || os.Getenv("NOTIFY_SOCKET") != "" {
		return nil
	}
	f := serviceFileIn(c.Files, c.Define, warnings)
	if f == nil || !f.hasRun() {
		return nil
	}
	if f.hasDataBeside() {
		f.warnOfDataBeside(warnings)
		return nil
	}
	return adoptService(c.Files, &c.Define, warnings, c.paths()...)
}
