package cluster

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/charset"
	"hopwire/internal/cli/service"
	"hopwire/internal/config"
)

// This file has what differs in the directory of a Migrated cluster. Its files were written by
// hand, so each counts as a secret. It has a certificate authority only for the network console.

// EnvironmentFile has the service's variables.
const EnvironmentFile = "environment"

// maxMigratedHosts is larger than maxHosts, because the hosts need not be one group or a full mesh.
const maxMigratedHosts = 1000

// MaxFiles is how many files the takeover of a host may bring. It leaves room for the console's.
const MaxFiles = maxFiles - 10

// IsMigrated reports whether the hosts run their owner's files, and not those of Create.
func (c *Cluster) IsMigrated() bool { return c.Kind == Migrated }

// MigratedRecord returns the RecordFile of a Migrated cluster.
func MigratedRecord(dir string, hosts, aliases []string) ([]byte, error) {
	c := &Cluster{Dir: dir, Kind: Migrated, name: brokerName(filepath.Base(dir)), Aliases: aliases}
	err := c.addHosts(hosts)
	return c.record().data, err
}

// RefuseMigrated fails for a change that would have to edit hand-written files.
func (c *Cluster) RefuseMigrated() error {
	if !c.IsMigrated() {
		return nil
	}
	return inputErrorf("%s has hand-written files, which hopwire init does not edit; change the hosts"+
		" as docs/operating/migrated-hosts.md shows", c.Dir)
}

// KeyFile returns the name of the file with a host's certificate and key.
func (c *Cluster) KeyFile() string {
	if c.IsMigrated() {
		return config.NetworkConsoleKey
	}
	return HostKeyFile
}

// TrustFile returns the name of the file with the authorities that issue each KeyFile.
func (c *Cluster) TrustFile() string {
	if c.IsMigrated() {
		return config.NetworkConsoleTrust
	}
	return TrustFile
}

// IsConsoleFile reports whether AddConsole writes a file of that name.
func IsConsoleFile(name string) bool {
	return slices.Contains([]string{config.NetworkConsoleKey, config.NetworkConsoleTrust,
		config.NetworkConsoleUsers, config.NetworkConsolePeers}, name)
}

// AddConsole writes the files of the network console on a port, and the variable that turns it on.
// The authority, the keys and the users that exist stay as they are.
func (c *Cluster) AddConsole(port int, now time.Time) (Result, error) {
	files, err := c.consoleKeys(now)
	if err != nil {
		return Result{}, err
	}
	if path := SharedPath(config.NetworkConsoleUsers); !c.has(path) {
		password := rand.Text()
		files = append(files, secretFile(ConsolePasswordFile, password+"\n"),
			secretFile(path, fill("host/network-console-users.properties", "@ADMIN@", password)))
	}
	peers := []string{"# The network console passes an operator's login to these addresses only."}
	for _, host := range c.Hosts {
		peers = append(peers, "https://"+hostPort(host, port))
	}
	files = append(files, secretFile(SharedPath(config.NetworkConsolePeers),
		strings.Join(peers, "\n")+"\n"))
	variables, err := c.withVariable(config.NetworkConsoleVariable, hostPort("0.0.0.0", port))
	if err != nil {
		return Result{}, err
	}
	before := c.Derived()
	result, err := write(c.Dir, now, nil, append(files, variables...))
	if err == nil {
		err = c.Follow(before, now)
	}
	return result, err
}

// consoleKeys returns the certificates and keys that the directory lacks.
func (c *Cluster) consoleKeys(now time.Time) (files []file, err error) {
	var ca *authority
	if !c.has(CAFile) {
		ca, err = newAuthority(c.name, now)
		if err != nil {
			return nil, err
		}
		key, err := keyPEM(ca.key)
		if err != nil {
			return nil, err
		}
		files = []file{secretFile(keyFile, key), publicFile(CAFile, ca.certificatePEM())}
	}
	for _, host := range c.Hosts {
		if c.has(confPath(host, c.KeyFile())) {
			continue
		}
		if ca == nil {
			ca, err = openAuthority(c.Dir, now)
		}
		if err != nil {
			return nil, InputError(err.Error())
		}
		key, err := c.issue(ca, host, now)
		if err != nil {
			return nil, err
		}
		files = append(files, key)
	}
	if path := SharedPath(c.TrustFile()); ca != nil && !c.has(path) {
		files = append(files, secretFile(path, ca.certificatePEM()))
	}
	return files, nil
}

// withVariable returns the EnvironmentFile of the hosts with a variable. If any host has a file of
// its own, each host gets the variable in its own file.
func (c *Cluster) withVariable(name, value string) (files []file, err error) {
	var paths []string
	for _, host := range c.Hosts {
		paths = append(paths, confPath(host, EnvironmentFile))
	}
	if shared := SharedPath(EnvironmentFile); c.has(shared) || !slices.ContainsFunc(paths, c.has) {
		paths = []string{shared}
	}
	for _, path := range paths {
		old, err := c.read(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		if service.ParseEnvironment(old.data)[name] == value {
			continue
		}
		var text bytes.Buffer
		for line := range bytes.Lines(old.data) {
			if !bytes.HasPrefix(line, []byte(name+"=")) {
				text.Write(bytes.TrimSuffix(line, []byte("\n")))
				text.WriteByte('\n')
			}
		}
		text.WriteString(name + "=" + value + "\n")
		files = append(files, secretFile(path, text.String()))
	}
	return files, nil
}

// ConsoleURLs returns the addresses of the hosts' consoles. A Migrated cluster may have none.
func (c *Cluster) ConsoleURLs() (urls []string) {
	if !c.IsMigrated() {
		for _, host := range c.Hosts {
			urls = append(urls, ConsoleURL(host))
		}
		return urls
	}
	peers, _ := c.read(SharedPath(config.NetworkConsolePeers)) // without the file, there is none
	for line := range strings.Lines(charset.Text(peers.data)) {
		// The file may have come from a host, and these addresses go into a shell script.
		line = strings.TrimSpace(line)
		isPlain := strings.Trim(line, "abcdefghijklmnopqrstuvwxyz0123456789.-:/[]") == ""
		if isPlain && strings.HasPrefix(line, "https://") {
			urls = append(urls, line)
		}
	}
	return urls
}
