package cli

import (
	"io"
	"os"
	"path/filepath"
	"slices"

	"hopwire/internal/base/terminal"
)

// A command that adopts the service changes its working directory and its user. This file keeps the
// caller's own files, which the command line names, within reach.

// pathProperties are the -D options that name a file or a directory to read.
var pathProperties = []string{"activemq.conf", "activemq.home", "java.security.auth.login.config",
	"javax.net.ssl.keyStore", "javax.net.ssl.trustStore"}

// paths returns the flags that name a file or a directory.
func (c *startCommand) paths() []*string {
	return []*string{&c.Users, &c.KeyStore, &c.KeyFile, &c.httpFlags.Files, &c.LogFile}
}

// callersPath returns a path from the command line in a form that is valid after enter. A relative
// path that exists in the service's directory stays relative, so it means what it does in the unit.
func (f *serviceFile) callersPath(path string) string {
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	isServices := !filepath.IsAbs(path) && exists(filepath.Join(f.Directory, path))
	absolute, err := filepath.Abs(path)
	if err != nil || isServices || !exists(path) {
		return path
	}
	f.callers = append(f.callers, absolute)
	return absolute
}

// enterForCheck is enter for a command that writes nothing. If the service's user cannot read one
// of the caller's files, the command warns, and continues as the caller.
func (f *serviceFile) enterForCheck(warnings io.Writer) error {
	leave, err := f.enter(warnings)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(f.callers, isDenied)
	if i < 0 {
		return nil
	}
	terminal.Fprintf(warnings, "warning: the service's user cannot read %s, so this check runs as"+
		" you; if the service needs it, move it to %s\n", f.callers[i], filepath.Dir(f.path))
	if err := leave(); err != nil {
		return err
	}
	return os.Chdir(f.Directory)
}

func isDenied(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // opening a pipe could block
		return os.IsPermission(err)
	}
	file, err := os.Open(path)
	if err == nil {
		_ = file.Close() // nothing was written
	}
	return os.IsPermission(err)
}
