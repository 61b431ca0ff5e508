package cluster

import (
	"bytes"
	"crypto/x509"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/java/properties"
)

// This file lets hopwire deploy take the hosts' files into a cluster's directory. Its paths are
// relative to that directory, and have slashes.

// MemoryFile is where hopwire deploy notes what this copy of the directory has seen on the hosts.
const MemoryFile = adminFolder + "/deployed.json"

// PublicSources are the files that no broker needs, but from which a lost directory is rebuilt.
// None of them has a secret.
var PublicSources = []string{RecordFile, CAFile, applicationsCAFile}

// StandardFiles are the files that Create writes for every host.
var StandardFiles = []string{BrokerFile, TrustFile, ConsoleUsersFile, credentialsFile, HostKeyFile,
	HostFile, membersFile}

// SharedPath returns the path of a shared file.
func SharedPath(name string) string { return SharedFolder + "/" + name }

// HostPath returns the path of a file in a host's folder.
func HostPath(host, name string) string { return confPath(host, name) }

// Content returns a file of the directory, or nil if the file does not exist.
func (c *Cluster) Content(path string) ([]byte, error) {
	f, err := c.read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return append([]byte{}, f.data...), err
}

// Versions returns each content that a file has had in this directory, as far as that was saved.
func (c *Cluster) Versions(name string) (all [][]byte) {
	// The directory's own name is no part of the pattern, because it may contain a bracket.
	saved, _ := fs.Glob(os.DirFS(c.Dir), path.Join(adminFolder, replacedFolder, "*", name))
	for _, p := range append(saved, name) {
		if f, err := c.read(p); err == nil {
			all = append(all, f.data)
		}
	}
	return all
}

// SharedNames returns the names of the shared files.
func (c *Cluster) SharedNames() (names []string, err error) {
	files, err := c.readFolder(SharedFolder)
	for _, f := range files {
		names = append(names, f.path)
	}
	return names, err
}

// fileAt gives a file the mode that Create gives it. An unknown file may have a secret.
func (c *Cluster) fileAt(name string, data []byte) file {
	if c.IsMigrated() && !slices.Contains(PublicSources, name) {
		return file{name, data, 0o600}
	}
	public := []string{BrokerFile, TrustFile, HostFile, membersFile, HTTPPeersFile,
		path.Base(RecordFile)}
	if slices.Contains(public, path.Base(name)) {
		return file{name, data, 0o644}
	}
	return file{name, data, 0o600}
}

// Save writes files by their paths. It moves a file whose content is nil to the saved files.
func (c *Cluster) Save(contents map[string][]byte, now time.Time) (Result, error) {
	var updated []file
	var removed []string
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		if contents[name] == nil {
			removed = append(removed, name)
		} else {
			updated = append(updated, c.fileAt(name, contents[name]))
		}
	}
	return write(c.Dir, now, nil, updated, removed...)
}

// CompleteHosts writes those of the hosts' own files that are missing.
func (c *Cluster) CompleteHosts(hosts []string, now time.Time) (Result, error) {
	fresh := c.memberLists(hosts)
	for _, host := range hosts {
		fresh = append(fresh, c.hostProperties(host))
		if c.has(confPath(host, HostKeyFile)) {
			continue
		}
		ca, err := openAuthority(c.Dir, now)
		if err != nil {
			return Result{}, inputErrorf("neither %s nor its directory has a host.pem, and %v", host, err)
		}
		key, err := c.issue(ca, host, now)
		if err != nil {
			return Result{}, err
		}
		fresh = append(fresh, key)
	}
	return write(c.Dir, now, slices.DeleteFunc(fresh, func(f file) bool { return c.has(f.path) }), nil)
}

func (c *Cluster) has(path string) bool {
	_, err := os.Lstat(filepath.Join(c.Dir, path))
	return !errors.Is(err, fs.ErrNotExist)
}

// Derived returns the content of the files that follow from the shared files and the list of hosts,
// by path. A password is missing if its user is.
func (c *Cluster) Derived() map[string][]byte {
	all := map[string][]byte{}
	for _, f := range c.programs() {
		all[f.path] = f.data
	}
	usersFile := config.NetworkConsoleUsers
	if !c.IsMigrated() {
		usersFile = ConsoleUsersFile
		credentials, _ := c.read(SharedPath(credentialsFile)) // without the file, there is no user
		if password := properties.Decode(string(credentials.data))["app.password"]; password != "" {
			all[passwordFile] = []byte(password + "\n")
		}
	}
	users, _ := c.read(SharedPath(usersFile))
	login := regexp.MustCompile(`(?m)^` + ConsoleUser + ` *[:=] *([^,\s]+)`).FindSubmatch(users.data)
	if login != nil {
		all[ConsolePasswordFile] = []byte(string(login[1]) + "\n")
	}
	return all
}

// Follow brings the rest of the directory in line with files that Save has written. before is the
// result of Derived from before that. A password file that names another login stays as it is.
func (c *Cluster) Follow(before map[string][]byte, now time.Time) error {
	var updated []file
	for name, data := range c.Derived() {
		old, err := c.read(name)
		isPassword := name == passwordFile || name == ConsolePasswordFile
		switch {
		case err == nil && bytes.Equal(data, before[name]):
		case !isPassword:
			updated = append(updated, publicFile(name, string(data)))
		case err != nil || bytes.Equal(old.data, before[name]):
			updated = append(updated, secretFile(name, string(data)))
		}
	}
	if trusted, err := c.read(applicationsCAFile); err == nil && !c.has(trustStoreFile) {
		store, err := encodeTrustStore(certificatesIn(trusted.data))
		if err != nil {
			return err
		}
		updated = append(updated, publicFile(trustStoreFile, string(store)))
	}
	if isRebuilt := before == nil; isRebuilt {
		updated = append(updated, c.ignoreList())
	}
	_, err := write(c.Dir, now, nil, updated)
	if err == nil {
		_, err = c.Update(now)
	}
	return err
}

func (c *Cluster) ignoreList() file {
	if c.IsMigrated() {
		return publicFile(".gitignore", fill("gitignore-migrated.txt"))
	}
	return publicFile(".gitignore", fill("gitignore.txt"))
}

// HasAuthorityKey reports whether the directory has the key with which certificates are issued.
func (c *Cluster) HasAuthorityKey() bool { return c.has(keyFile) }

// InferSources returns the PublicSources for a host that keeps no record, because an earlier
// release or another tool has installed its files. conf has those files, and peers the other hosts
// of a mesh.
func InferSources(dir string, conf map[string][]byte, peers []string) (map[string][]byte, error) {
	own := properties.Decode(string(conf[HostFile]))
	group := properties.Decode(string(conf[membersFile]))
	host := strings.Trim(own["host.name"], "[]")
	c := &Cluster{Dir: dir, Kind: Mesh, name: brokerName(filepath.Base(dir))}
	hosts := slices.Concat(hostsIn(own["host.peers"]), []string{host})
	hosts = append(hosts, Without(slices.Compact(slices.Sorted(slices.Values(peers))), hosts)...)
	if conf[membersFile] != nil {
		c.Kind = Replicated
		c.name = brokerName(own["host.brokerName"])
		c.SecondSite = hostsIn(group["group.learners"])
		c.RelayClients = bytes.Contains(conf[BrokerFile], []byte(`relayClients="true"`))
		hosts = slices.Concat(hostsIn(group["group.members"]), c.SecondSite)
	}
	err := c.addHosts(hosts)
	if err != nil {
		return nil, err
	}
	if chain := certificatesIn(conf[HostKeyFile]); len(chain) > 0 {
		for _, name := range Without(namesOf(chain[0]), []string{host, "localhost"}) {
			_ = c.addAliases([]string{name}) // a company's certificate may have a wildcard
		}
	}
	if c.RelayClients && len(c.Aliases) == 1 {
		c.Entrance = c.Aliases[0]
	}
	return map[string][]byte{RecordFile: c.record().data, CAFile: conf[TrustFile],
		applicationsCAFile: conf[TrustFile]}, nil
}

// hostsIn is the opposite of sslAddresses.
func hostsIn(addresses string) (hosts []string) {
	for _, match := range regexp.MustCompile(`ssl://\[?([^\],\s?]+)\]?:\d+`).
		FindAllStringSubmatch(addresses, -1) {
		hosts = append(hosts, match[1])
	}
	return hosts
}

func namesOf(certificate *x509.Certificate) []string {
	names := slices.Clone(certificate.DNSNames)
	for _, ip := range certificate.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
