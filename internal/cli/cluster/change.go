package cluster

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/internal/config/spring"
)

// Create writes a new cluster into dir. If one of its files exists, nothing is written and the
// error matches os.ErrExist.
func Create(dir string, kind Kind, hosts, secondSite, aliases, balancers []string, now time.Time,
) (*Cluster, Result, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return nil, Result{}, err
	}
	c := &Cluster{Dir: dir, Kind: kind, name: brokerName(filepath.Base(absolute))}
	if err := c.addHosts(hosts); err != nil {
		return nil, Result{}, err
	}
	if err := c.addAliases(aliases); err != nil {
		return nil, Result{}, err
	}
	if err := c.addBalancers(balancers); err != nil {
		return nil, Result{}, err
	}
	if n := len(c.Hosts); kind == Replicated && (n == 1 || n%2 == 0) {
		return nil, Result{}, inputErrorf("a replicated group needs a majority of its hosts, so give"+
			" it three or five, not %d", n)
	}
	if len(secondSite) > 0 {
		err = c.addSecondSite(secondSite)
	}
	if err != nil {
		return nil, Result{}, err
	}
	c.RelayClients = kind == Replicated
	if c.RelayClients && len(c.Aliases) > 0 {
		c.Entrance = c.Aliases[0]
	}
	files, err := c.newFiles(now)
	if err != nil {
		return nil, Result{}, err
	}
	if list := c.ignoreList(); !c.has(list.path) { // dir may be the root of a repository
		files = append(files, list)
	}
	result, err := write(dir, now, files, nil)
	return c, result, err
}

// newFiles returns all files of a new cluster, with new secrets.
func (c *Cluster) newFiles(now time.Time) ([]file, error) {
	ca, err := newAuthority(c.name, now)
	if err != nil {
		return nil, err
	}
	caKey, err := keyPEM(ca.key)
	if err != nil {
		return nil, err
	}
	trustStore, err := encodeTrustStore([]*x509.Certificate{ca.certificate})
	if err != nil {
		return nil, err
	}
	appPassword := rand.Text()
	consolePassword := rand.Text()
	credentials := fill("host/credentials.properties", "@APP@", appPassword, "@BRIDGE@", rand.Text())
	if c.Kind == Replicated {
		credentials += "group.token=" + rand.Text() + "\n"
	}
	xml := c.brokerXML()
	if len(c.SecondSite) > 0 {
		xml = withLearners(xml)
	}
	common := []file{
		publicFile(BrokerFile, xml),
		publicFile(TrustFile, ca.certificatePEM()),
		secretFile(credentialsFile, credentials),
		secretFile(ConsoleUsersFile, fill("host/console-users.properties",
			"@ADMIN@", consolePassword, "@PROMETHEUS@", rand.Text())),
	}
	hostFiles, err := c.hostFiles(c.Hosts, common, ca, now)
	return slices.Concat([]file{
		c.record(),
		secretFile(keyFile, caKey),
		publicFile(CAFile, ca.certificatePEM()),
		secretFile(ConsolePasswordFile, consolePassword+"\n"),
		secretFile(passwordFile, appPassword+"\n"),
		publicFile(applicationsCAFile, ca.certificatePEM()),
		publicFile(trustStoreFile, string(trustStore)),
	}, c.programs(), sharedFiles(common), hostFiles), err
}

// hostFiles returns the folders of some hosts. The paths of common are names in a conf directory.
func (c *Cluster) hostFiles(hosts []string, common []file, ca *authority, now time.Time,
) (files []file, err error) {
	for _, host := range hosts {
		for _, f := range common {
			f.path = confPath(host, f.path)
			files = append(files, f)
		}
		key, err := c.issue(ca, host, now)
		if err != nil {
			return nil, err
		}
		files = append(files, key, c.hostProperties(host))
	}
	return slices.Concat(files, c.memberLists(hosts), c.httpPeerLists(hosts, nil)), nil
}

// Add writes the folders of further hosts, which it appends to c.Hosts, and puts them into the
// lists of members and the applications' URL. After an error, c must not be used.
func (c *Cluster) Add(hosts []string, now time.Time) (Result, error) {
	before := len(c.Hosts)
	err := c.addHosts(hosts)
	if err != nil {
		return Result{}, err
	}
	return c.writeAdded(before, nil, now)
}

// writeAdded writes the folders of c.Hosts[before:], together with some edited files of the others.
func (c *Cluster) writeAdded(before int, edited []file, now time.Time) (Result, error) {
	ca, err := openAuthority(c.Dir, now)
	if err != nil {
		return Result{}, err
	}
	common, err := c.commonFiles()
	if err != nil {
		return Result{}, err
	}
	for _, e := range edited {
		i := slices.IndexFunc(common, func(f file) bool { return confPath(c.Hosts[0], f.path) == e.path })
		if i >= 0 {
			common[i].data = e.data
		}
	}
	fresh, err := c.hostFiles(c.Hosts[before:], common, ca, now)
	if err != nil {
		return Result{}, err
	}
	updated := slices.Concat(c.memberLists(c.Hosts[:before]), c.httpPeerLists(c.Hosts[:before], nil),
		edited, c.programs(), []file{c.record()})
	return write(c.Dir, now, fresh, updated)
}

// commonFiles reads the files that all hosts share from the folder of the oldest host, so that a
// new host gets the users, permissions and policies that were added there.
func (c *Cluster) commonFiles() (files []file, err error) {
	first := c.ConfigFile(c.Hosts[0])
	if _, err := os.Stat(first); errors.Is(err, fs.ErrNotExist) {
		return nil, inputErrorf("%s does not exist, and a new host gets a copy of that directory;"+
			" copy it back from %s", first, c.Hosts[0])
	}
	conf := filepath.Dir(first)
	entries, err := os.ReadDir(conf)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if c.IsHostsOwn(entry.Name()) {
			continue
		}
		path := filepath.Join(conf, entry.Name())
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			return nil, inputErrorf("%s is not a file, so it cannot be copied for the new host; move it"+
				" away, and copy it by hand", path)
		}
		data, err := spring.ReadRegularFile(path)
		if err != nil {
			return nil, err
		}
		files = append(files, file{entry.Name(), data, info.Mode().Perm()})
	}
	return files, nil
}

// Renew gives every host a new key and certificate, which also have some further aliases. The
// authority stays, so applications need no change.
func (c *Cluster) Renew(aliases []string, now time.Time) (Result, error) {
	ca, err := openAuthority(c.Dir, now)
	if err != nil {
		return Result{}, err
	}
	var updated []file
	if len(aliases) > 0 {
		if err := c.addAliases(aliases); err != nil {
			return Result{}, err
		}
		updated = append(updated, c.record())
	}
	for _, host := range c.Hosts {
		key, err := c.issue(ca, host, now)
		if err != nil {
			return Result{}, err
		}
		updated = append(updated, key)
	}
	return write(c.Dir, now, nil, updated)
}

// NewAuthority replaces the certificate authority, and adds its certificate to those that the
// brokers and the applications trust. The hosts keep their certificates until Renew.
func (c *Cluster) NewAuthority(now time.Time) (Result, error) {
	_, err := c.Update(now) // an edited copy is refused before anything changes
	if err != nil {
		return Result{}, err
	}
	ca, err := newAuthority(c.name, now)
	if err != nil {
		return Result{}, err
	}
	key, err := keyPEM(ca.key)
	if err != nil {
		return Result{}, err
	}
	updated := []file{secretFile(keyFile, key), publicFile(CAFile, ca.certificatePEM())}
	paths := []string{SharedPath(c.TrustFile()), applicationsCAFile}
	if c.IsMigrated() { // no application relies on the authority
		paths = paths[:1]
	}
	for _, path := range paths {
		trusted, err := c.read(path)
		if err != nil {
			return Result{}, err
		}
		text := strings.TrimSpace(string(trusted.data)) + "\n" + ca.certificatePEM()
		updated = append(updated, c.fileAt(path, []byte(text)))
	}
	result, err := write(c.Dir, now, nil, updated)
	if err == nil {
		_, err = c.Update(now)
	}
	return result, err
}

// Expiry returns when a certificate that is issued now expires.
func Expiry(now time.Time) time.Time { return now.Add(hostValidity) }
