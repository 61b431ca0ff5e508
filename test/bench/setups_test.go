package bench

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

// setups are the ways to run the brokers of a pattern. plain is one broker without TLS or logins,
// and bridge is two such brokers with a duplex bridge. The others are written by hopwire init.
var setups = []string{"one", "plain", "group", "mesh", "bridge"}

// site is the running brokers of a setup. Messages travel from near to far.
type site struct {
	name      string
	near, far string // URLs
	pids      []int
	authority *certs.Identity // nil without TLS
	jvm       bool
	lacks     string // the key of a pattern that it cannot play with its default settings
}

// sites starts Hopwire in each setup, and the base binary if there is one. The named peers run in
// the first setup, if they have it.
func (l *lab) sites(chosen, peerKeys []string) (all []site) {
	for _, setup := range chosen {
		all = append(all, l.startSite(broker.Hopwire, setup))
		if os.Getenv("HOPWIRE_BASE") != "" {
			all = append(all, l.startSite(broker.Base, setup))
		}
	}
	first := chosen[0]
	if slices.Contains(peerKeys, broker.ActiveMQ.String()) && first != "group" && first != "mesh" {
		all = append(all, l.startSite(broker.ActiveMQ6, first))
	}
	p := peerOf("artemis")
	if first != "plain" || !slices.Contains(peerKeys, p.key) {
		return all
	}
	program, err := p.find()
	if err != nil {
		fmt.Fprintf(l.out, "Skipped: %s is not installed; run: %s\n\n", p.name, p.install)
		return all
	}
	r := l.startPeer(p, program)
	url := "tcp://" + r.addr
	return append(all, site{name: r.name, near: url, far: url, pids: []int{r.pid}, jvm: true,
		lacks: "virtual"})
}

func (l *lab) startSite(k broker.Kind, setup string) (s site) {
	switch {
	case setup == "plain" || setup == "bridge":
		s = l.startPlain(k, setup == "bridge")
	case k.Real():
		s = l.startSecured(k)
	default:
		s = l.startGenerated(k, setup)
	}
	s.name += ", " + setup
	s.jvm = k.Real()
	l.pids = append(l.pids, s.pids...)
	return s
}

func (l *lab) patternOptions(k broker.Kind) broker.Options {
	o := l.optionsOf(k)
	o.Attributes += ` schedulerSupport="true"`
	// By default, ActiveMQ's selectors see only the first 200 messages of a queue.
	o.Policy += `<policyEntry queue="deep.&gt;" maxPageSize="30000" maxBrowsePageSize="30000"/>`
	o.Policy += keepingPolicy(k)
	return o
}

// keepingPolicy returns the entry for the pattern kept. The other brokers play it without one.
func keepingPolicy(k broker.Kind) string {
	if k != broker.Hopwire {
		return ""
	}
	return `<policyEntry queue="kept.&gt;" keepConsumed="86400000"/>`
}

func (l *lab) startPlain(k broker.Kind, bridged bool) site {
	near := broker.Start(l.t, k, l.patternOptions(k))
	s := site{name: titleOf(near), near: near.URL(), far: near.URL(), pids: []int{near.PID()}}
	if bridged {
		o := l.patternOptions(k)
		o.Connectors = []broker.Connector{
			{Name: "hop", URI: broker.Static(near), Attributes: `duplex="true"`}}
		far := broker.Start(l.t, k, o)
		s.far = far.URL()
		s.pids = append(s.pids, far.PID())
	}
	return s
}

// login is the end of a URL with which the user app logs in.
const login = "?jms.userName=app&jms.password="

// startSecured starts one ActiveMQ with TLS, logins and permissions, as hopwire init has them.
func (l *lab) startSecured(k broker.Kind) site {
	o := l.patternOptions(k)
	ca := certs.NewCA(l.t, o.Name)
	o.TLS = "ssl"
	o.Elements = certs.SSLContext(l.t, ca.Issue("CN=broker", certs.Loopback), ca)
	o.Plugins = `<simpleAuthenticationPlugin><users>
<authenticationUser username="app" password="secret" groups="apps"/>
</users></simpleAuthenticationPlugin>
<authorizationPlugin><map><authorizationMap><authorizationEntries>
<authorizationEntry queue="&gt;" read="apps" write="apps" admin="apps"/>
<authorizationEntry topic="&gt;" read="apps" write="apps" admin="apps"/>
</authorizationEntries></authorizationMap></map></authorizationPlugin>`
	b := broker.Start(l.t, k, o)
	url := b.TLSURL("127.0.0.1") + login + "secret"
	return site{name: titleOf(b), near: url, far: url, pids: []int{b.PID()}, authority: ca}
}

// hopwire returns a command of the measured binary, or of the base binary.
func (l *lab) hopwire(k broker.Kind, args ...string) *exec.Cmd {
	if l.tested {
		return broker.Command(l.t, args...)
	}
	binary := os.Getenv("HOPWIRE_BASE")
	if k == broker.Hopwire {
		binary = must.Get(broker.Binary())(l.t)
	}
	cmd := exec.Command(binary, args...)
	cmd.Env = rundir.Environ(l.t)
	return cmd
}

// startGenerated runs the files of hopwire init --hosts, on loopback addresses of their own. near
// and far are different hosts of a mesh. In a group, near is the master and far a relaying slave.
func (l *lab) startGenerated(k broker.Kind, setup string) site {
	dir := filepath.Join(l.t.TempDir(), setup)
	subnet := fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250))
	hosts := []string{subnet + "1", subnet + "2", subnet + "3"}
	args := []string{"init", dir}
	switch setup {
	case "group":
		args = append(args, "--replicated")
	case "mesh":
		args = append(args, "--mesh")
	default:
		hosts = hosts[:1]
	}
	must.OK(l.t, l.hopwire(k, append(args, "--hosts", strings.Join(hosts, ","))...).Run())
	read := func(name string) []byte { return must.Get(os.ReadFile(filepath.Join(dir, name)))(l.t) }

	s := site{name: ownTitles[k]}
	var log wait.Output
	for _, host := range hosts {
		file := filepath.Join(host, "conf", "activemq.xml")
		xml := strings.Replace(string(read(file)), "</policyEntries>",
			prioritizedPolicy+keepingPolicy(k)+"</policyEntries>", 1)
		if l.tested { // a busy machine must not cause an election
			xml = strings.Replace(xml, "<replicatedStore ", `<replicatedStore electionTimeout="10000" `, 1)
		}
		must.OK(l.t, os.WriteFile(filepath.Join(dir, file), []byte(xml), 0o600))
		cmd := l.hopwire(k, "start", filepath.Join(dir, file))
		cmd.Stdout = &log
		cmd.Stderr = &log
		process := child.Start(l.t, cmd)
		l.t.Cleanup(process.Kill)
		s.pids = append(s.pids, process.PID())
	}
	for _, host := range hosts {
		wait.For(l.t, wait.Timeout, "the port of "+host, func() (string, bool) {
			c, err := net.Dial("tcp", host+":61617")
			if err == nil {
				c.Close()
			}
			return log.String(), err == nil
		})
	}
	near := 0
	if setup == "group" {
		near = slices.Index(hosts, l.awaitMaster(&log))
	}
	query := login + strings.TrimSpace(string(read("applications/password")))
	s.near = "ssl://" + hosts[near] + ":61617" + query
	s.far = "ssl://" + hosts[(near+1)%len(hosts)] + ":61617" + query
	ca, _ := pem.Decode(read("applications/ca.pem"))
	s.authority = &certs.Identity{Certificate: must.Get(x509.ParseCertificate(ca.Bytes))(l.t)}
	return s
}

// awaitMaster returns the host that the log of a group names as its master.
func (l *lab) awaitMaster(log *wait.Output) string {
	var found []string
	elected := regexp.MustCompile(`the group has a master.*?(127[.\d]+)`)
	wait.For(l.t, wait.Timeout, "a master", func() (string, bool) {
		found = elected.FindStringSubmatch(log.String())
		return log.String(), found != nil
	})
	return found[1]
}

// trustOptions returns the options with which a JVM trusts the certificates of the sites.
func (l *lab) trustOptions(sites []site) []string {
	var authorities []*certs.Identity
	for _, s := range sites {
		if s.authority != nil {
			authorities = append(authorities, s.authority)
		}
	}
	store := certs.File(l.t, "trust.jks", certs.JKS(nil, authorities...))
	return []string{"-Djavax.net.ssl.trustStore=" + store}
}
