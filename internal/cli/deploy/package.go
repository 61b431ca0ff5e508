package deploy

import (
	"bytes"
	"fmt"
	"os"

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
		return &packageFile{"deb", data}, nil
	case bytes.HasPrefix(data, []byte("\xed\xab\xee\xdb")):
		return &packageFile{"rpm", data}, nil
	}
	return nil, command.UsageError("--package: " + path + " is not a package; name Hopwire's .deb or" +
		" .rpm file")
}

// compare adds the calls that report this package as "offered", and the host's as "package".
func (p *packageFile) compare(s *script) {
	s.send(p.data[:min(len(p.data), headerBytes)], "receive_package", p.format)
	s.call("report_" + p.format)
}

func (p *packageFile) install(s *script) {
	s.send(p.data, "receive_package", p.format)
	s.call("install_" + p.format)
}
