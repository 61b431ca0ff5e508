package cluster

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Removable returns the hosts that a user has named for Remove, or says why they cannot go.
func (c *Cluster) Removable(names []string) (hosts []string, err error) {
	for _, name := range names {
		host, err := c.Host(name)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == len(c.Hosts) {
		return nil, inputErrorf("no host would be left; add the new hosts first")
	}
	return hosts, nil
}

// Remove takes the result of Removable out of all files, and moves the hosts' conf directories to
// the saved files. After an error, c must not be used.
func (c *Cluster) Remove(hosts []string, now time.Time) (Result, error) {
	c.Hosts = Without(c.Hosts, hosts)
	c.SecondSite = Without(c.SecondSite, hosts)
	if len(c.FirstSite()) == 0 { // the site that is left has the voters
		c.SecondSite = nil
	}
	peers, err := c.peerListsWithout(hosts)
	if err != nil {
		return Result{}, err
	}
	var folders []string
	for _, host := range hosts {
		folders = append(folders, path.Dir(confPath(host, BrokerFile)))
	}
	updated := slices.Concat(peers, c.memberLists(c.Hosts), c.httpPeerLists(c.Hosts, hosts),
		c.programs(), []file{c.record()})
	return write(c.Dir, now, nil, updated, folders...)
}

// peerListsWithout takes hosts out of host.peers in a mesh, and keeps the operator's other edits.
func (c *Cluster) peerListsWithout(removed []string) (files []file, err error) {
	if c.Kind != Mesh {
		return nil, nil
	}
	var addresses []string
	for _, host := range removed {
		addresses = append(addresses, regexp.QuoteMeta(MemberAddress(host)))
	}
	// An entry goes with the comma before it, or else with the one after it.
	entry := `ssl://(` + strings.Join(addresses, "|") + `)(\?[^,\s]*)?`
	later := regexp.MustCompile(`,[\s\\]*` + entry)
	first := regexp.MustCompile(entry + ` *,? *`)
	for _, host := range c.Hosts {
		f, err := c.read(confPath(host, HostFile))
		if err != nil {
			return nil, err
		}
		f.data = first.ReplaceAll(later.ReplaceAll(f.data, nil), nil)
		files = append(files, f)
	}
	return files, nil
}
