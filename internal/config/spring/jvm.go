package spring

import (
	"os"
	"path/filepath"
	"strings"
)

// JVMProperty returns a system property, such as javax.net.ssl.keyStore, or "" if it is not set. It
// comes from a definition, or else from the Java options of ActiveMQ's start script.
func (d *Document) JVMProperty(name string) string {
	value, _ := d.systemProperty(name)
	return value
}

// LookupEnv finds a variable of Java's environment.
func (d *Document) LookupEnv(name string) (string, bool) { return d.env.LookupEnv(name) }

// Locate returns the absolute path of a file that ActiveMQ finds with Utils.resourceFromString: a
// path or file: URL relative to the working directory, or else a name on the class path, which has
// ${activemq.conf}. The file need not exist.
func (d *Document) Locate(location string) (string, error) {
	path, isURL, err := FilePath(location)
	scheme, rest, _ := strings.Cut(location, ":")
	conf := d.env.Directories["activemq.conf"]
	switch _, missing := os.Stat(path); {
	case err != nil:
		return "", err
	case isURL, missing == nil, filepath.IsAbs(path):
	case scheme == "classpath":
		path = filepath.Join(conf, rest)
	case strings.HasPrefix(rest, "//"):
		return "", errRemote
	default:
		path = filepath.Join(conf, path)
	}
	d.NoteFile(path)
	return filepath.Abs(path)
}

// NoteFile records a file that the broker opens later, if the file exists.
func (d *Document) NoteFile(path string) {
	if _, err := os.Stat(path); err == nil {
		d.found = append(d.found, path)
	}
}

// Found returns the paths of the existing files that were passed to Locate or NoteFile.
func (d *Document) Found() []string { return d.found }
