package cluster

import (
	"embed"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The templates have their variables between two @. Package text/template would keep the linker
// from dropping unused methods.
//
//go:embed templates
var templates embed.FS

// The files of a host's conf directory.
const (
	BrokerFile       = "activemq.xml"
	ConsoleUsersFile = "console-users.properties"
	TrustFile        = "ca.pem"
	HostKeyFile      = "host.pem"
	credentialsFile  = "credentials.properties"
	HostFile         = "host.properties"
	membersFile      = "members.properties"
	HTTPPeersFile    = "http-peers.txt"
)

// Files of the applications' folder, as paths in a cluster's directory.
const (
	passwordFile       = applicationsFolder + "/password"
	applicationsCAFile = applicationsFolder + "/ca.pem"
	trustStoreFile     = applicationsFolder + "/truststore.p12"
)

// fill returns a template with each of some variables replaced by the value that follows it.
func fill(name string, pairs ...string) string {
	text, err := templates.ReadFile("templates/" + name)
	if err != nil {
		panic(err) // the names are constants
	}
	return strings.NewReplacer(pairs...).Replace(string(text))
}

// brokerXML returns the activemq.xml of every host.
func (c *Cluster) brokerXML() string {
	part := func(name string) string { return fill("host/" + name + ".xml") }
	proxy, andProxy := "", ""
	if len(c.balancers) > 0 {
		option := "proxyProtocolFrom=" + strings.Join(c.balancers, ",")
		proxy = "?" + option
		andProxy = "&amp;" + option
	}
	if c.Kind == Replicated {
		const members = "        <value>file:${activemq.conf}/" + membersFile + "</value>\n"
		return fill("host/activemq.xml", "@MEMBERS_FILE@\n", members, "@ATTRIBUTES@", "",
			"@KIND@\n", part("replicated"), "@BRIDGE_CONNECTOR@\n", "",
			meshPolicy, `<policyEntry queue=">" storeLimit="2 gb">`,
			"@PROXY@", proxy, "@AND_PROXY@", andProxy)
	}
	return fill("host/activemq.xml", "@MEMBERS_FILE@\n", "",
		"@ATTRIBUTES@", ` roamingClients="true" leaveOnDiskStall="true"`,
		"@KIND@\n", part("mesh"), "@BRIDGE_CONNECTOR@\n", part("mesh-connector"),
		"@PROXY@", proxy, "@AND_PROXY@", andProxy)
}

// meshPolicy is the part of the template's policy that a replicated group does without. It has no
// placeholder, because the random tests read the policy from the template (package sim/shipped).
const meshPolicy = `<!--
            In a mesh, a message stays on its host while the consumers there keep up. A message
            group waits up to ten minutes for its earlier messages on a host that was stopped.
          -->
          <policyEntry queue=">" storeLimit="2 gb"
                       preferLocalConsumers="true" networkGroupStopWait="600000">`

// hostProperties returns the values in which a host differs from the others.
func (c *Cluster) hostProperties(host string) file {
	inURL := strings.TrimSuffix(hostPort(host, 0), ":0")
	listen := "0.0.0.0"
	if isLoopback(host) { // a trial, with all brokers on one machine
		listen = inURL
	}
	name := c.name
	if c.Kind == Mesh {
		name = host
	}
	text := fill("host/host.properties", "@HOST@", inURL, "@LISTEN@", listen, "@NAME@", name)
	if c.Kind == Mesh {
		// So a new host changes no file of the others.
		older := c.Hosts[:slices.Index(c.Hosts, host)]
		text += "# This host dials the hosts that came before it. Those after it dial this one.\n" +
			"host.peers=" + sslAddresses(older, brokersPort) + "\n"
	}
	return publicFile(confPath(host, HostFile), text)
}

// memberLists returns each host's list of the members of a replicated group.
func (c *Cluster) memberLists(hosts []string) (files []file) {
	if c.Kind != Replicated {
		return nil
	}
	text := fmt.Sprintf("# The group's members. A member reads this only while its store is empty.\n"+
		"group.members=%s\ngroup.learners=%s\n", sslAddresses(c.FirstSite(), brokersPort),
		sslAddresses(c.SecondSite, brokersPort))
	for _, host := range hosts {
		files = append(files, publicFile(confPath(host, membersFile), text))
	}
	return files
}

// httpPeerLists returns each host's list of the HTTP ports of a mesh. A list that exists keeps the
// lines that the operator has added, and loses those of the removed hosts.
func (c *Cluster) httpPeerLists(hosts, removed []string) (files []file) {
	if c.Kind != Mesh {
		return nil
	}
	for _, host := range hosts {
		path := confPath(host, HTTPPeersFile)
		lines := []string{"# With --all-brokers and in the console, this broker passes an operator's" +
			" login to these addresses only."}
		if old, err := c.read(path); err == nil {
			lines = strings.FieldsFunc(string(old.data), func(r rune) bool { return r == '\n' || r == '\r' })
		}
		for _, peer := range removed {
			lines = Without(lines, []string{ConsoleURL(peer)})
		}
		for _, peer := range c.Hosts {
			if !slices.Contains(lines, ConsoleURL(peer)) {
				lines = append(lines, ConsoleURL(peer))
			}
		}
		files = append(files, publicFile(path, strings.Join(lines, "\n")+"\n"))
	}
	return files
}

// programs returns the scripts and programs that name the hosts. None of them has a secret.
func (c *Cluster) programs() (files []file) {
	switch {
	case c.IsMigrated() && len(c.ConsoleURLs()) == 0:
		return nil
	case c.IsMigrated(): // its applications have their own addresses and logins
		return []file{c.adminScript()}
	}
	advice := "Give a client all the hosts, so that it finds a running broker."
	if c.Entrance != "" {
		advice = "That name stays the same when hosts change. Let a client reconnect to it after an" +
			" error."
	}
	url := c.ClientURL()
	var quoted []string
	for _, host := range c.ClientHosts() {
		quoted = append(quoted, strconv.Quote(host))
	}
	for _, name := range []string{"README.md", "env.sh", "Hello.java", "SpringHello.java", "hello.py",
		"hello.mjs", "amqp.mjs", "hello.go"} {
		// With its own ending, the tools of this repository would take a template for a source.
		text := fill("applications/"+name+".txt", "@URL@", url,
			"@ENVIRONMENT_URL@", c.environmentURL(url),
			"@QUOTED_HOSTS@", strings.Join(quoted, ", "), "@HOSTS@", strings.Join(c.ClientHosts(), ", "),
			"@ADVICE@", advice, "@TRUST_STORE_PASSWORD@", trustStorePassword)
		files = append(files, publicFile(applicationsFolder+"/"+name, text))
	}
	return append(files, c.adminScript())
}

// environmentURL returns the HOPWIRE_BROKER_URL for the applications' env.sh: the addresses of url,
// with the options of the URL that is in the file. Programs in any language read that variable, and
// may need an option or refuse one. Only a soTimeout that is too short is replaced; see ClientURL.
func (c *Cluster) environmentURL(url string) string {
	script, _ := c.read(applicationsFolder + "/env.sh") // a new folder has no options to keep
	old := regexp.MustCompile(`(?m)^export HOPWIRE_BROKER_URL=['"]failover:\([^)]*\)([^'"\n]*)['"]`).
		FindSubmatch(script.data)
	if old == nil {
		return url
	}
	addresses, _, _ := strings.Cut(url, ")")
	options := string(old[1])
	if option, ms := soTimeoutOf(options); option != "" {
		if needed, neededMs := soTimeoutOf(url); 0 < ms && ms < neededMs {
			options = strings.Replace(options, option, needed, 1)
		}
	}
	return addresses + ")" + options
}

// soTimeoutOf returns that option of a failover: URL with its value, or "" and 0.
func soTimeoutOf(url string) (option string, ms int) {
	option = regexp.MustCompile(`nested\.soTimeout=\d+`).FindString(url)
	ms, _ = strconv.Atoi(strings.TrimPrefix(option, "nested.soTimeout=")) // 0 without the option
	return option, ms
}

// adminScript returns the script that points an operator's commands at the hosts.
func (c *Cluster) adminScript() file {
	return publicFile(adminFolder+"/env.sh", fill("admin/env.sh.txt", "@USER@", ConsoleUser,
		"@URLS@", strings.Join(c.ConsoleURLs(), ","), "@SHARED_TRUST@", SharedPath(c.TrustFile()),
		"@TRUST@", confPath(c.Hosts[0], c.TrustFile())))
}
