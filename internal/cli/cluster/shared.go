package cluster

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/config/spring"
)

// digestsFile says what was last copied from the shared folder. That tells a host's copy which is
// only outdated from one that somebody has edited.
const digestsFile = adminFolder + "/shared.sha256"

// maxFiles limits the files in one folder.
const maxFiles = 100

// digests has the digest of each shared file, by its name.
type digests map[string]string

func digest(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func (d digests) file() file {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(d)) {
		text.WriteString(d[name] + "  " + name + "\n")
	}
	return secretFile(digestsFile, text.String())
}

func (c *Cluster) readDigests() (digests, error) {
	f, err := c.read(digestsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	all := digests{}
	for line := range strings.Lines(string(f.data)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		all[name] = sum
	}
	return all, nil
}

// sharedFiles returns the shared folder with its digests. The paths of common are plain names.
func sharedFiles(common []file) (files []file) {
	copied := digests{}
	for _, f := range common {
		copied[f.path] = digest(f.data)
		files = append(files, file{SharedFolder + "/" + f.path, f.data, f.mode})
	}
	return append(files, copied.file())
}

// Update copies the shared files into each host's folder, and makes the applications' trust store
// follow their ca.pem. It refuses to overwrite a copy that was edited.
func (c *Cluster) Update(now time.Time) (Result, error) {
	if c.IsMigrated() { // its hosts may have no file in common
		err := os.MkdirAll(filepath.Join(c.Dir, SharedFolder), 0o700)
		if err != nil {
			return Result{}, err
		}
	}
	common, err := c.readFolder(SharedFolder)
	if errors.Is(err, fs.ErrNotExist) {
		err = inputErrorf("%s does not exist; get it from the hosts with hopwire deploy --fetch %s",
			filepath.Join(c.Dir, SharedFolder), c.Dir)
	}
	if err != nil {
		return Result{}, err
	}
	copies, err := c.copiesOf(common)
	if err != nil {
		return Result{}, err
	}
	// The digests follow the copies, so that an interrupted update can be repeated.
	updated := slices.Concat(copies, sharedFiles(common), c.changedTrustStore(),
		c.httpPeerLists(c.Hosts, nil))
	script := c.adminScript()
	_, err = c.read(script.path)
	if errors.Is(err, fs.ErrNotExist) && len(c.ConsoleURLs()) > 0 {
		updated = append(updated, script)
	}
	return write(c.Dir, now, nil, updated)
}

// copiesOf returns each host's copies of the shared files.
func (c *Cluster) copiesOf(common []file) (copies []file, err error) {
	copied, err := c.readDigests()
	if err != nil {
		return nil, err
	}
	for _, f := range common {
		source := filepath.Join(c.Dir, SharedFolder, f.path)
		if c.IsMigrated() {
			f.mode = 0o600
		}
		if c.IsHostsOwn(f.path) {
			return nil, inputErrorf("%s cannot be shared; move it to its host's directory", source)
		}
		for _, host := range c.Hosts {
			path := confPath(host, f.path)
			old, err := c.read(path)
			switch {
			case errors.Is(err, fs.ErrNotExist):
			case err != nil:
				return nil, err
			case !bytes.Equal(old.data, f.data) && copied[f.path] == "":
				return nil, inputErrorf("%s and %s differ; keep that file either in %s or in the hosts'"+
					" directories", filepath.Join(c.Dir, path), source, SharedFolder)
			case !bytes.Equal(old.data, f.data) && digest(old.data) != copied[f.path]:
				return nil, inputErrorf("%s was edited, but it is a copy of %s; make the change there,"+
					" and delete the copy", filepath.Join(c.Dir, path), source)
			}
			copies = append(copies, file{path, f.data, f.mode})
		}
	}
	return copies, nil
}

// IsHostsOwn reports whether a file is written for each host. That includes a copy such as
// host.pem.bak, which has that host's key.
func (c *Cluster) IsHostsOwn(name string) bool {
	if c.IsMigrated() {
		return strings.HasPrefix(name, config.NetworkConsoleKey)
	}
	return slices.ContainsFunc([]string{HostKeyFile, HostFile, membersFile, HTTPPeersFile},
		func(own string) bool { return strings.HasPrefix(name, own) })
}

// SourceOf returns the shared file of which a host's file is a copy, or else that file itself.
func (c *Cluster) SourceOf(path string) string {
	source := filepath.Join(c.Dir, SharedFolder, filepath.Base(path))
	info, err := os.Stat(source)
	if err != nil || info.IsDir() {
		return path
	}
	return source
}

// Files returns the content of a host's conf directory, by name.
func (c *Cluster) Files(host string) (map[string][]byte, error) {
	files, err := c.readFolder(confPath(host, ""))
	all := map[string][]byte{}
	for _, f := range files {
		all[f.path] = f.data
	}
	return all, err
}

// readFolder returns a folder's files with their plain names, except for what editors leave behind.
func (c *Cluster) readFolder(folder string) (files []file, err error) {
	dir := filepath.Join(c.Dir, folder)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	if len(entries) > maxFiles {
		return nil, inputErrorf("%s has %d files; it can have at most %d", dir, len(entries), maxFiles)
	}
	for _, entry := range entries {
		name := entry.Name()
		switch {
		case isLeftover(name):
			continue
		case entry.IsDir() && slices.Contains(c.Hosts, folder): // a host may be called "shared"
			continue
		case entry.IsDir() || !IsFileName(name):
			return nil, inputErrorf("%s has %q; keep only files there, with letters, digits, dots,"+
				" hyphens and underscores in their names", dir, name)
		}
		f, err := c.read(folder + "/" + name)
		if err != nil { // not wrapped, because a broken link must not look like a missing folder
			return nil, InputError(err.Error())
		}
		files = append(files, file{name, f.data, f.mode})
	}
	return files, nil
}

func isLeftover(name string) bool {
	return regexp.MustCompile(`^[.#]|(~|\.bak|\.orig)$`).MatchString(name)
}

// IsFileName reports whether a file of that name can be in a host's folder.
func IsFileName(name string) bool {
	return regexp.MustCompile(`^\w[\w.-]*$`).MatchString(name) && !isLeftover(name)
}

// read returns a file of the cluster's directory.
func (c *Cluster) read(path string) (file, error) {
	full := filepath.Join(c.Dir, path)
	info, err := os.Stat(full)
	if err != nil {
		return file{}, err
	}
	data, err := spring.ReadRegularFile(full)
	return file{path, data, info.Mode().Perm()}, err
}

// IsShared reports whether a file is in the shared folder of a cluster's directory.
func IsShared(path string) bool {
	folder := filepath.Dir(path)
	_, err := os.Stat(filepath.Join(filepath.Dir(folder), digestsFile))
	return err == nil && filepath.Base(folder) == SharedFolder
}
