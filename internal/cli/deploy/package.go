package deploy

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"

	"hopwire/internal/cli/command"
)

const (
	maxPackageBytes = 256 << 20
	// headerBytes of a package include its name and version, in both formats.
	headerBytes = 1 << 20
)

// packageFile is a Debian package or an RPM.
type packageFile struct {
	format string // deb or rpm
	data   []byte
	kept   string // in place of data, the name of the copy that a host keeps
}

func readPackage(path string) (*packageFile, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, command.FileError{Err: fmt.Errorf("--package: %w", err)}
	}
	if !info.Mode().IsRegular() || info.Size() > maxPackageBytes {
		return nil, command.UsageError(fmt.Sprintf("--package: %s is not a file of at most %d MiB",
			path, maxPackageBytes>>20))
	}
	data, err := os.ReadFile(path)
	switch {
	case err != nil:
		return nil, command.FileError{Err: fmt.Errorf("--package: %w", err)}
	case bytes.HasPrefix(data, []byte("!<arch>\ndebian-binary")):
		return &packageFile{format: "deb", data: data}, nil
	case bytes.HasPrefix(data, []byte("\xed\xab\xee\xdb")):
		return &packageFile{format: "rpm", data: data}, nil
	}
	return nil, command.UsageError("--package: " + path + " is not a package; name Hopwire's .deb or" +
		" .rpm file")
}

// identify adds the calls that report this package's name and version as "offered".
func (p *packageFile) identify(s *script) {
	s.send(p.data[:min(len(p.data), headerBytes)], "receive_package", p.format)
	s.call("report_" + p.format)
}

// provide adds the call that gives a script the package.
func (p *packageFile) provide(s *script) {
	if p.kept != "" {
		s.call("use_kept_package", p.kept)
	} else {
		s.send(p.data, "receive_package", p.format)
	}
}

// keptName returns the name under which a host keeps a package such as "hopwire 0.10.0".
func keptName(name, format string) string {
	return regexp.MustCompile(`[^\w.+~-]`).ReplaceAllString(name, "_") + "." + format
}

// keptPackage returns the host's copy of a package, or nil.
func (h *host) keptPackage(name string) *packageFile {
	for _, format := range []string{"deb", "rpm"} {
		if kept := keptName(name, format); slices.Contains(h.keptPackages, kept) {
			return &packageFile{format: format, kept: kept}
		}
	}
	return nil
}

func (h *host) choosePackage(p *packageFile, name string) {
	if name != h.oldPackage {
		h.pack = p
		h.newPackage = name
	}
}

// installPackage adds the calls for the host's new package, if there is one.
func (h *host) installPackage(s *script) {
	if h.newPackage == "" {
		return
	}
	if h.isRunning() {
		s.call("note_restart") // the package usually restarts the broker itself
	}
	h.pack.provide(s)
	s.call("install_" + h.pack.format)
	s.call("keep_package", keptName(h.newPackage, h.pack.format))
}
