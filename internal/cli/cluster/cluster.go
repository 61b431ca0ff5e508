package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/cli/scaffold"
	"hopwire/internal/config"
	"hopwire/internal/config/spring"
	"hopwire/internal/java/properties"
)

// Kind says how the hosts work together.
type Kind string

// The kinds.
const (
	Replicated Kind = "replicated" // one store, and one master that serves the clients
	Mesh       Kind = "mesh"       // a store on each host, and a bridge between any two
	Migrated   Kind = "migrated"   // as their own files say, which hopwire deploy has taken over
)

// The ports of every host. The templates repeat them.
const (
	openWirePort = 61617
	brokersPort  = 61619
	consolePort  = 8161
)

// The folders beside those of the hosts.
const (
	adminFolder        = "admin"
	applicationsFolder = "applications"
	replacedFolder     = "replaced" // in adminFolder
	// SharedFolder has the files that are the same on all hosts, for the operator to edit.
	SharedFolder = "shared"
)

// The files of the admin folder, as paths in a cluster's directory.
const (
	// RecordFile has the kind of the cluster, and its hosts.
	RecordFile = adminFolder + "/cluster.properties"
	keyFile    = adminFolder + "/ca.key"
	// CAFile has the authority's certificate.
	CAFile = adminFolder + "/ca.pem"
	// ConsolePasswordFile has the password of ConsoleUser.
	ConsolePasswordFile = adminFolder + "/console-password"
)

// ConsoleUser may change the brokers through their HTTP ports.
const ConsoleUser = "admin"

const (
	maxHosts     = config.MaxMembers
	maxAliases   = 100
	maxBalancers = 100
)

// InputError is a mistake in the names that the user has given.
type InputError string

func (e InputError) Error() string { return string(e) }

func inputErrorf(format string, args ...any) error {
	return InputError(fmt.Sprintf(format, args...))
}

// Cluster describes the brokers of one directory.
type Cluster struct {
	Dir  string
	Kind Kind
	// Hosts are the names or IP addresses by which brokers and clients reach the hosts, oldest first.
	Hosts []string
	// SecondSite has those of Hosts that the files list as learners. The running group may have
	// given them other roles since.
	SecondSite []string
	// Aliases are further names in every certificate, such as that of a load balancer.
	Aliases []string
	// RelayClients means that every member of the group takes clients.
	RelayClients bool
	// Entrance is the alias that applications get in place of the hosts, or "".
	Entrance string

	name string // the brokerName of a replicated group
	// balancers are the addresses that send the PROXY protocol. Only Create knows them: afterwards
	// they are in activemq.xml, which the operator edits.
	balancers []string
}

// Open reads the description that Create has left in dir.
func Open(dir string) (*Cluster, error) {
	path := filepath.Join(dir, RecordFile)
	data, err := spring.ReadRegularFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, inputErrorf("%s does not exist; name the directory that hopwire init --hosts"+
			" has written", path)
	}
	if err != nil {
		return nil, err
	}
	return Parse(dir, data)
}

// Parse is Open with a given content of RecordFile.
func Parse(dir string, data []byte) (*Cluster, error) {
	path := filepath.Join(dir, RecordFile)
	file := properties.Parse(charset.Text(data))
	if len(file.Invalid) > 0 {
		return nil, inputErrorf("%s:%d: %s; %s", path, file.Invalid[0].Line, charset.InvalidLine,
			charset.SaveAsUTF8)
	}
	values := file.Values
	c := &Cluster{Dir: dir, Kind: Kind(strings.TrimSpace(values["kind"])),
		name: brokerName(values["name"])}
	if c.Kind != Replicated && c.Kind != Mesh && c.Kind != Migrated {
		return nil, inputErrorf("%s: kind is %.40q; write %s or %s", path, c.Kind, Replicated, Mesh)
	}
	list := func(key string) []string {
		return strings.FieldsFunc(values[key], func(r rune) bool { return r == ',' || r == ' ' })
	}
	if err := errors.Join(c.addHosts(list("hosts")), c.addAliases(list("aliases"))); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, name := range list("secondSite") {
		host, err := c.Host(name)
		if err != nil {
			return nil, fmt.Errorf("%s: secondSite: %w", path, err)
		}
		c.SecondSite = append(c.SecondSite, host)
	}
	c.RelayClients = strings.EqualFold(strings.TrimSpace(values["relayClients"]), "true")
	c.Entrance = strings.TrimSpace(values["entrance"])
	if c.Entrance != "" && !slices.Contains(c.Aliases, c.Entrance) {
		return nil, inputErrorf("%s: entrance is %.40q, which no certificate would name; write one of"+
			" the aliases, or nothing", path, c.Entrance)
	}
	return c, nil
}

// record returns the file that Open reads.
func (c *Cluster) record() file {
	text := fmt.Sprintf("# What hopwire init and hopwire deploy know about this cluster.\n"+
		"kind=%s\nname=%s\nhosts=%s\naliases=%s\n",
		c.Kind, c.name, strings.Join(c.Hosts, ","), strings.Join(c.Aliases, ","))
	if len(c.SecondSite) > 0 {
		text += "secondSite=" + strings.Join(c.SecondSite, ",") + "\n"
	}
	if c.RelayClients {
		text += "relayClients=true\nentrance=" + c.Entrance + "\n"
	}
	return publicFile(RecordFile, text)
}

// brokerName reduces a text to the characters that ActiveMQ keeps in a broker's name.
func brokerName(text string) string {
	name := regexp.MustCompile(`[^a-zA-Z0-9._-]+`).ReplaceAllString(strings.TrimSpace(text), "-")
	if name = strings.Trim(name, "-."); name == "" || len(name) > 63 {
		return "hopwire"
	}
	return name
}

// canonical returns a host name or an IP address in the one spelling that the files use.
func canonical(text string) (string, error) {
	name := strings.ToLower(strings.TrimSpace(text))
	if ip, err := netip.ParseAddr(strings.Trim(name, "[]")); err == nil {
		if ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
			return "", inputErrorf("%s is not the address of one host; give the one that clients dial",
				ip)
		}
		return ip.Unmap().String(), nil
	}
	name = strings.TrimSuffix(name, ".")
	// The last label begins with a letter, so that a mistyped IP address is not taken for a name.
	const rest = `([a-z0-9-]{0,61}[a-z0-9])?`
	valid := regexp.MustCompile(`^([a-z0-9]` + rest + `\.)*[a-z]` + rest + `$`)
	if len(name) > 253 || !valid.MatchString(name) {
		return "", inputErrorf("%.80q is not a host name or an IP address; write it without scheme or"+
			" port, with letters, digits, dots and hyphens, and separate names by commas", text)
	}
	return name, nil
}

// HostNames returns the names that a user has given, in the spelling that the files use.
func HostNames(texts []string) (names []string, err error) {
	for _, text := range texts {
		name, err := canonical(text)
		if err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// Host returns the entry of c.Hosts that a user means by name.
func (c *Cluster) Host(name string) (string, error) {
	host, err := canonical(name)
	if err == nil && !slices.Contains(c.Hosts, host) {
		return "", inputErrorf("%s is not one of the hosts, which are %s", host,
			strings.Join(c.Hosts, ", "))
	}
	return host, err
}

// FirstSite returns the hosts that are not at the second site.
func (c *Cluster) FirstSite() []string { return Without(c.Hosts, c.SecondSite) }

// Without returns the hosts that are not among others.
func Without(hosts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(hosts),
		func(host string) bool { return slices.Contains(others, host) })
}

// IsTrial reports whether all hosts are loopback addresses of one machine.
func (c *Cluster) IsTrial() bool { return !c.IsMigrated() && isLoopback(c.Hosts[0]) }

func (c *Cluster) addHosts(names []string) error {
	limit := maxHosts
	if c.IsMigrated() {
		limit = maxMigratedHosts
	}
	if n := len(c.Hosts) + len(names); len(names) == 0 || n > limit {
		return inputErrorf("the cluster would have %d hosts; it can have 1 to %d", n, limit)
	}
	for _, text := range names {
		host, err := canonical(text)
		switch {
		case err != nil:
			return err
		case slices.Contains(c.Hosts, host):
			return inputErrorf("%s is already one of the hosts; name each host once", host)
		case host == adminFolder || host == applicationsFolder:
			return inputErrorf("%s is the name of another directory; give that host with its domain", host)
		case len(c.Hosts) > 0 && isLoopback(host) != isLoopback(c.Hosts[0]):
			return inputErrorf("%s and %s cannot reach each other, because only one is on loopback;"+
				" give the names that other machines use", c.Hosts[0], host)
		}
		c.Hosts = append(c.Hosts, host)
	}
	return nil
}

func (c *Cluster) addAliases(names []string) error {
	for _, text := range names {
		alias, err := canonical(text)
		if err != nil {
			return err
		}
		if !slices.Contains(c.Aliases, alias) {
			c.Aliases = append(c.Aliases, alias)
		}
		if len(c.Aliases) > maxAliases {
			return inputErrorf("a certificate can have at most %d aliases", maxAliases)
		}
	}
	return nil
}

func (c *Cluster) addBalancers(addresses []string) error {
	if len(addresses) > maxBalancers {
		return inputErrorf("there can be at most %d balancers; write a range, such as 10.1.0.0/24",
			maxBalancers)
	}
	for _, text := range addresses {
		ip, _ := netip.ParseAddr(text) // the zero values are not valid
		prefix, _ := netip.ParsePrefix(text)
		switch {
		case ip.IsValid() && ip.Zone() == "" && !ip.IsUnspecified():
			c.balancers = append(c.balancers, ip.Unmap().String())
		case prefix.Bits() > 0: // with /0, every client could choose its address
			c.balancers = append(c.balancers, prefix.String())
		default:
			return inputErrorf("%.80q is not the address of a balancer; write the IP address or range from"+
				" which it connects, such as 10.0.0.5 or 10.1.0.0/24", text)
		}
	}
	return nil
}

func isLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // the zero address is not on loopback
	return host == "localhost" || ip.IsLoopback()
}

// folderOf returns the name of a host's folder. scp and Windows take a colon for a separator.
func folderOf(host string) string { return strings.ReplaceAll(host, ":", "_") }

// ConfigFile returns the path of a host's activemq.xml.
func (c *Cluster) ConfigFile(host string) string {
	return filepath.Join(c.Dir, confPath(host, BrokerFile))
}

func confPath(host, name string) string { return folderOf(host) + "/conf/" + name }

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// sslAddresses lists a port of some hosts, as in a composite URI.
func sslAddresses(hosts []string, port int) string {
	var all []string
	for _, host := range hosts {
		all = append(all, "ssl://"+hostPort(host, port))
	}
	return strings.Join(all, ",")
}

// ClientHosts returns the names that applications dial.
func (c *Cluster) ClientHosts() []string {
	if c.Entrance != "" {
		return []string{c.Entrance}
	}
	return c.Hosts
}

// ClientURL returns the URL for OpenWire clients.
func (c *Cluster) ClientURL() string {
	return scaffold.ClientURL(sslAddresses(c.ClientHosts(), openWirePort), c.inactivityMs())
}

// inactivityMs returns the inactivity limit that clients negotiate with the hosts. The operator may
// have raised or removed the limit that Create has written.
func (c *Cluster) inactivityMs() int64 {
	shared, err := c.read(SharedFolder + "/" + BrokerFile)
	if err != nil { // the file is not written yet
		return scaffold.OfferedInactivityMs
	}
	const clientsOwnMs = 30_000
	var longest int64
	option := regexp.MustCompile(`wireFormat\.offeredInactivityDuration=(\d{1,10})`)
	for _, match := range option.FindAllSubmatch(shared.data, -1) {
		ms, _ := strconv.ParseInt(string(match[1]), 10, 64) // ten digits always fit
		longest = max(longest, ms)
	}
	return min(cmp.Or(longest, clientsOwnMs), clientsOwnMs)
}

// ConsoleURL returns the address of a host's console and API.
func ConsoleURL(host string) string { return "https://" + hostPort(host, consolePort) }

// MemberAddress returns a host's address as a member of a replicated group.
func MemberAddress(host string) string { return hostPort(host, brokersPort) }
