package cluster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/internal/cli/scaffold"
	"hopwire/internal/java/properties"
	"hopwire/internal/manage/operate"
)

// A link is a duplex bridge from one cluster, the spoke, to the clients' OpenWire port of another,
// the hub. Only that bridge trusts the hub's authority, and the hub needs no certificate of the
// spoke. So neither cluster's authority can admit a member to the other cluster.

// Link describes what Cluster.Link has written.
type Link struct {
	User    string // in both clusters
	Script  string // the path of the script for hopwire verify
	Renamed string // the spoke's new brokerName, or ""
	// SharesClients means that both clusters have roamingClients, and so become one mesh for clients.
	SharesClients bool
	Spoke, Hub    Result
}

// linkEnd is the shared files of one cluster, while they are edited.
type linkEnd struct {
	*Cluster
	xml, credentials string
	trusted          []byte
}

func (c *Cluster) linkEnd(now time.Time) (*linkEnd, error) {
	_, err := c.Update(now) // an edited copy is refused before anything changes
	if err != nil {
		return nil, err
	}
	var contents [3][]byte
	for i, name := range []string{BrokerFile, credentialsFile, TrustFile} {
		f, err := c.read(SharedPath(name))
		if err != nil {
			return nil, inputErrorf("%v; a link needs that shared file, which hopwire deploy --fetch"+
				" restores", err)
		}
		contents[i] = f.data
	}
	return &linkEnd{c, string(contents[0]), string(contents[1]), contents[2]}, nil
}

// Link makes c dial the cluster hub, and edits the directories of both. For clusters that are
// linked already, it renews the hub's addresses and authorities, and keeps the rest.
func (c *Cluster) Link(hub *Cluster, now time.Time) (*Link, error) {
	if others := Without(c.Hosts, hub.Hosts); len(others) < len(c.Hosts) {
		return nil, inputErrorf("%s is a host of both clusters; link two clusters with their own hosts",
			Without(c.Hosts, others)[0])
	}
	from, err := c.linkEnd(now)
	if err != nil {
		return nil, err
	}
	to, err := hub.linkEnd(now)
	if err != nil {
		return nil, err
	}
	if to.dials(from) {
		return nil, inputErrorf("%s already dials %s, and that link carries both directions", hub.Dir,
			c.Dir)
	}
	link := &Link{SharesClients: from.hasRoaming() && to.hasRoaming()}
	var spokeFiles []file
	if !from.dials(to) {
		spokeFiles, err = from.chooseName(to, link)
	}
	if err != nil {
		return nil, err
	}
	link.User = linkUser(c, hub)
	err = addLinkUser(link.User, from, to)
	if err == nil {
		err = from.addConnector(to, link.User)
	}
	if err != nil {
		return nil, err
	}
	script := from.verifyScript(to, link.User)
	link.Script = filepath.Join(c.Dir, script.path)
	spokeFiles = append(spokeFiles, script,
		publicFile(SharedPath(linkTrustFile(hub)), string(to.trusted)),
		publicFile(adminFolder+"/"+linkTrustFile(hub), string(from.trusted)+"\n"+string(to.trusted)))
	// The spoke is first, so that after a failure the same command finds its password and its name.
	link.Spoke, err = from.save(spokeFiles, now)
	if err == nil {
		link.Hub, err = to.save(nil, now)
	}
	return link, err
}

func linkUser(spoke, hub *Cluster) string { return "link-" + spoke.name + "-" + hub.name }

func linkTrustFile(hub *Cluster) string { return LinkTrustPrefix + hub.name + ".pem" }

// These begin the name of a link's network connector, and the name of its trust store.
const (
	LinkPrefix      = operate.LinkPrefix
	LinkTrustPrefix = "link-"
)

// dials reports whether the cluster has a link to another. Two hubs may have the same name, so the
// link must also have one of the hub's authorities or hosts.
func (e *linkEnd) dials(hub *linkEnd) bool {
	start, end := e.connectorTo(hub)
	if start < 0 {
		return false
	}
	trusted, _ := e.read(SharedPath(linkTrustFile(hub.Cluster))) // without it, the hosts decide
	return ShareAuthority(trusted.data, hub.trusted) ||
		len(Without(hub.Hosts, hostsIn(e.xml[start:end]))) < len(hub.Hosts)
}

// connectorTo returns where the start tag of the link to a hub of that name is, or -1.
func (e *linkEnd) connectorTo(hub *linkEnd) (start, end int) {
	return e.find(`<networkConnector\s[^>]*\bname="` + regexp.QuoteMeta(LinkPrefix+hub.name) +
		`"[^>]*>`)
}

// find returns where a pattern first matches outside the comments of activemq.xml, or -1.
func (e *linkEnd) find(pattern string) (start, end int) {
	blank := func(comment string) string { return strings.Repeat("#", len(comment)) }
	code := regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllStringFunc(e.xml, blank)
	if at := regexp.MustCompile(pattern).FindStringIndex(code); at != nil {
		return at[0], at[1]
	}
	return -1, -1
}

func (e *linkEnd) contains(pattern string) bool {
	start, _ := e.find(pattern)
	return start >= 0
}

func (e *linkEnd) hasRoaming() bool { return e.contains(`\broamingClients="true"`) }

// insert puts lines before a tag, and reports whether the file has that tag.
func (e *linkEnd) insert(tag, lines string) bool {
	start, _ := e.find(`[ \t]*` + regexp.QuoteMeta(tag))
	if start >= 0 {
		e.xml = e.xml[:start] + lines + e.xml[start:]
	}
	return start >= 0
}

func (e *linkEnd) hasUser(name string) bool {
	return e.contains(`\busername="` + regexp.QuoteMeta(name) + `"`)
}

// chooseName gives a new spoke another name if the hub or one of the hub's spokes has its name, as
// when both directories are called prod. It returns the files that change with the name.
func (e *linkEnd) chooseName(hub *linkEnd, link *Link) (files []file, err error) {
	if start, _ := e.connectorTo(hub); start >= 0 {
		return nil, inputErrorf("%s already dials another cluster named %s; remove that link, or give"+
			" the hubs different names", e.Dir, hub.name)
	}
	isTaken := func() bool {
		return e.name == hub.name || hub.hasUser(linkUser(e.Cluster, hub.Cluster))
	}
	if !isTaken() {
		return nil, nil
	}
	old := e.name
	e.name = brokerName(fmt.Sprintf("%.20s-%.40s", old, e.Hosts[0]))
	// Peers keep durable subscriptions under a broker's name, and would be left with orphans.
	hasPeers := e.contains(`\busername="link-`) ||
		(e.Kind == Replicated && e.contains(`<networkConnector\s`))
	if hasPeers || isTaken() {
		return nil, inputErrorf("the network of %s already has a cluster named %s, and %s cannot be"+
			" renamed, because it has other links; link the clusters the other way round", hub.Dir, old,
			e.Dir)
	}
	if e.Kind == Replicated { // the brokers of a mesh are named after their hosts
		link.Renamed = e.name
		for _, host := range e.Hosts {
			f, err := e.read(confPath(host, HostFile))
			if err != nil {
				return nil, err
			}
			f.data = regexp.MustCompile(`(?m)^host\.brokerName=[^\r\n]*`).
				ReplaceAllLiteral(f.data, []byte("host.brokerName="+e.name))
			files = append(files, f)
		}
	}
	return append(files, e.record()), nil
}

// addLinkUser gives both clusters the same login, because a bridge also needs permissions on its
// own broker.
func addLinkUser(user string, spoke, hub *linkEnd) error {
	key := user + ".password"
	passwords := map[string]bool{}
	for _, e := range []*linkEnd{spoke, hub} {
		if password := properties.Decode(e.credentials)[key]; password != "" {
			passwords[password] = true
		}
	}
	if len(passwords) > 1 {
		return inputErrorf("%s differs between the clusters; give it one value in %s of both", key,
			SharedPath(credentialsFile))
	}
	password := append(slices.Collect(maps.Keys(passwords)), rand.Text())[0]
	for _, e := range []*linkEnd{spoke, hub} {
		if properties.Decode(e.credentials)[key] == "" {
			e.credentials = strings.TrimRight(e.credentials, "\n") + "\n" + key + "=" + password + "\n"
		}
		line := fmt.Sprintf(`          <authenticationUser username="%s" password="${%s}"`+
			` groups="bridges"/>`+"\n", user, key)
		if !e.hasUser(user) && !e.insert("</users>", line) {
			return inputErrorf("%s has no <users> of a simpleAuthenticationPlugin, so nothing was linked;"+
				" docs/networks/linking.md shows how to link such clusters by hand",
				filepath.Join(e.Dir, SharedPath(BrokerFile)))
		}
	}
	return nil
}

func (e *linkEnd) addConnector(hub *linkEnd, user string) error {
	// A replicated group is one broker at several addresses. A mesh needs a bridge to each broker.
	scheme := "static"
	if hub.Kind == Replicated {
		scheme = "masterslave"
	}
	addresses := scheme + ":(" + sslAddresses(hub.Hosts, openWirePort) + ")"
	if start, end := e.connectorTo(hub); start >= 0 {
		tag := regexp.MustCompile(`\b(static|masterslave):\([^)]*\)`).
			ReplaceAllLiteralString(e.xml[start:end], addresses)
		e.xml = e.xml[:start] + tag + e.xml[end:]
		return nil
	}
	connector := fill("host/link.xml", "@NAME@", LinkPrefix+hub.name, "@URI@", addresses,
		"@USER@", user, "@TRUST@", linkTrustFile(hub.Cluster))
	if e.insert("</networkConnectors>", connector) ||
		e.insert("<plugins>", "    <networkConnectors>\n"+connector+"    </networkConnectors>\n\n") {
		return nil
	}
	return inputErrorf("%s has neither <networkConnectors> nor <plugins>, so nothing was linked; add"+
		" the first", filepath.Join(e.Dir, SharedPath(BrokerFile)))
}

// verifyScript returns the script with the addresses of both clusters, and the one login that both
// accept.
func (e *linkEnd) verifyScript(hub *linkEnd, user string) file {
	name := "link-" + hub.name + ".sh"
	url := scaffold.ClientURL(sslAddresses(slices.Concat(e.Hosts, hub.Hosts), openWirePort),
		max(e.inactivityMs(), hub.inactivityMs()))
	return publicFile(adminFolder+"/"+name, fill("admin/link.sh.txt", "@SCRIPT@", name, "@URL@", url,
		"@USER@", user, "@TRUST@", linkTrustFile(hub.Cluster)))
}

// save writes the edited shared files with some others, and copies them into the hosts' folders.
func (e *linkEnd) save(others []file, now time.Time) (Result, error) {
	files := append(slices.Clone(others), publicFile(SharedPath(BrokerFile), e.xml),
		secretFile(SharedPath(credentialsFile), e.credentials))
	for i := range files { // the operator may have put a secret into a file, and changed its mode
		if old, err := e.read(files[i].path); err == nil && !bytes.Equal(old.data, files[i].data) {
			files[i].mode = old.mode
		}
	}
	result, err := write(e.Dir, now, nil, files)
	if err == nil {
		_, err = e.Update(now)
	}
	return result, err
}
