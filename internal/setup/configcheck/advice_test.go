package configcheck_test

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/config"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/sim/script"
	"hopwire/test/kit/must"
)

// These tests apply the advice of a check to random networks, and play the result in the
// simulation. All brokers run with --one-hop.

type connector struct {
	from, to int
	isDuplex bool
	ttl      int // 0 is none
	routes   bool
	noTopics bool
}

type network struct {
	connectors []connector
	brokers    int
	clients    config.Clients
	// isGuarded gives the bridges' user only the test's destinations and the advisories.
	isGuarded, hasPeerGroups bool
}

func randomNetwork(seed uint64) network {
	r := rand.New(rand.NewPCG(seed, 0))
	n := network{brokers: 2 + r.IntN(3), isGuarded: r.IntN(4) == 0}
	ttls := [][]int{{0}, {0}, {1}, {0, 1}, {2}, {0, 2, 3}}[r.IntN(6)]
	for j := range n.brokers {
		for i := range j {
			if i != r.IntN(j) && i != j-1 {
				continue
			}
			c := connector{from: j, to: i, isDuplex: r.IntN(5) > 0, ttl: ttls[r.IntN(len(ttls))],
				noTopics: r.IntN(15) == 0}
			c.routes = c.ttl == 0 && r.IntN(8) == 0
			n.connectors = append(n.connectors, c)
		}
	}
	return n
}

const guard = `<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>
<authenticationUser username="net" password="p" groups="bridges"/></users>
</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>
<authorizationEntry topic="T.>" %[1]s/><authorizationEntry queue="Q.>" %[1]s/>
<authorizationEntry topic="ActiveMQ.Advisory.>" %[1]s/>
</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`

func (n network) file(i int) []byte {
	var attributes, inside string
	if n.hasPeerGroups {
		attributes = `peerGroups="bridges"`
	}
	if n.isGuarded {
		inside = fmt.Sprintf(guard,
			`read="bridges,anonymous" write="bridges,anonymous" admin="bridges,anonymous"`)
	}
	var connectors strings.Builder
	for _, c := range n.connectors {
		if c.from != i {
			continue
		}
		fmt.Fprintf(&connectors, `<networkConnector name="to%d" uri="static:(tcp://b%[1]d:1)"`+
			` duplex="%t" userName="net" password="p"`, c.to, c.isDuplex)
		if c.routes {
			connectors.WriteString(` routing="true"`)
		} else if c.ttl > 0 {
			fmt.Fprintf(&connectors, ` networkTTL="%d"`, c.ttl)
		}
		connectors.WriteString(">")
		if c.noTopics {
			connectors.WriteString(`<excludedDestinations><topic physicalName=">"/></excludedDestinations>`)
		}
		connectors.WriteString("</networkConnector>")
	}
	return fmt.Appendf(nil, `<broker brokerName="b%d" dataDirectory="/data" %s>%s`+
		`<networkConnectors>%s</networkConnectors><transportConnectors>`+
		`<transportConnector uri="tcp://0.0.0.0:1"/></transportConnectors></broker>`,
		i, attributes, inside, connectors.String())
}

func (n network) options() config.Options {
	readFile := func(path string) ([]byte, error) {
		var i int
		if _, err := fmt.Sscanf(path, "/b%d.xml", &i); err != nil {
			return nil, fs.ErrNotExist
		}
		return n.file(i), nil
	}
	return config.Options{OneHop: true, Clients: n.clients, ReadFile: readFile}
}

func (n network) check(t *testing.T) *configcheck.Report {
	var files []*configcheck.File
	for i := range n.brokers {
		o := configcheck.Options{Options: n.options()}
		files = append(files, configcheck.Read(fmt.Sprintf("/b%d.xml", i), o))
	}
	r := must.Get(configcheck.Check(files, nil))(t)
	if r.Verdict() == configcheck.Refused {
		t.Fatalf("%+v is refused: %v", n, r.Findings)
	}
	return r
}

// start returns a function that plays commands on the network, and returns their output.
func (n network) start(t *testing.T) (play func(format string, args ...any) string) {
	s := script.New(script.Options{Load: func(path string) (*config.Config, error) {
		return config.Parse(path, must.Get(n.options().ReadFile(path))(t), n.options())
	}})
	play = func(format string, args ...any) string {
		t.Helper()
		return must.Get(s.Play(fmt.Sprintf(format, args...)))(t)
	}
	for i := range n.brokers {
		play("broker b%d file=(/b%[1]d.xml)", i)
	}
	play("run 20s")
	return play
}

// deliveries returns the routes on which all messages arrive, as in "topic://T. b0 b1".
func (n network) deliveries(t *testing.T) (routes []string) {
	play := n.start(t)
	for from := range n.brokers {
		for to := range n.brokers {
			for _, kind := range []string{"Q.", "topic://T."} {
				name := fmt.Sprintf("%c%d%d", kind[0], from, to)
				got := play("sub b%[3]d %[1]s%[4]s as %[4]s\nrun 2s\nsend b%[2]d %[1]s%[4]s n=4\n"+
					"run 2s\ncount %[4]s", kind, from, to, name)
				if strings.Contains(got, " 4 different") {
					routes = append(routes, fmt.Sprintf("%s b%d b%d", kind, from, to))
				}
			}
		}
	}
	return routes
}

// edited applies an edit's text to the files of some brokers.
func (n network) edited(edit string, isEdited func(broker int) bool, path string) network {
	n.connectors = slices.Clone(n.connectors)
	var ttl int
	if _, value, ok := strings.Cut(edit, `networkTTL="`); ok {
		ttl = int(value[0] - '0')
	}
	for i := range n.connectors {
		c := &n.connectors[i]
		isOnPath := strings.Contains(path, fmt.Sprintf("b%d -> b%d", c.from, c.to)) ||
			strings.Contains(path, fmt.Sprintf("b%d -> b%d", c.to, c.from))
		switch {
		case !isEdited(c.from):
			continue
		case ttl > 0 && isOnPath && (c.ttl < ttl || !strings.Contains(edit, "keep each TTL")):
			c.ttl, c.routes = ttl, false
		case ttl == 0 && strings.Contains(edit, `routing="true"`):
			c.ttl, c.routes = 0, true
		}
	}
	return n
}

func all(int) bool { return true }

// wantNoHarm requires that an edit costs no delivery, even if only some files have it yet.
func (n network) wantNoHarm(t *testing.T, seed uint64, before []string, edit, path string) {
	some := func(broker int) bool { return seed>>broker&1 == 0 }
	if strings.Contains(edit, "in all files at once") {
		some = all
	}
	after := n.edited(edit, some, path).deliveries(t)
	for _, route := range before {
		if !slices.Contains(after, route) {
			t.Errorf("seed %d: %q ends the deliveries of %s in %+v", seed, edit, route, n)
		}
	}
}

func (n network) wantBacklogsToFollow(t *testing.T, seed uint64) {
	play := n.start(t)
	for from := range n.brokers {
		for to := range n.brokers {
			got := play("sub b%[1]d topic://T.%[1]d%[2]d as S%[1]d%[2]d durable=s\nrun 5s\n"+
				"close S%[1]d%[2]d\nsend b%[1]d topic://T.%[1]d%[2]d n=9\nrun 2s\n"+
				"sub b%[2]d topic://T.%[1]d%[2]d as S%[1]d%[2]d durable=s\nrun 10s\ncount S%[1]d%[2]d",
				from, to)
			if !strings.Contains(got, "got 9, 9 different") {
				t.Errorf("seed %d: from b%d to b%d, %s in %+v", seed, from, to, got, n)
			}
		}
	}
}

const adviceSeeds = 40

func TestEachEditThatACheckProposesHasItsEffect(t *testing.T) {
	t.Parallel()
	tried := map[string]int{}
	for seed := range uint64(adviceSeeds) {
		n := randomNetwork(seed)
		r, before := n.check(t), n.deliveries(t)
		for _, s := range r.Suggestions {
			if s.Setting != "routing" {
				continue
			}
			edited := n.edited(s.Edit, all, "")
			if slices.ContainsFunc(edited.check(t).Findings, isOf(configcheck.LowTTL)) {
				t.Errorf("seed %d: a TTL is still too low in %+v", seed, edited)
			}
			tried[s.Setting]++
			n.wantNoHarm(t, seed, before, s.Edit, "")
		}
		if i := slices.IndexFunc(r.Findings, isOf(configcheck.LowTTL)); i >= 0 {
			f := r.Findings[i]
			ends := regexp.MustCompile(`sent to (\w+) do not reach consumers on (\w+)`).
				FindStringSubmatch(f.Consequence)
			route := "Q. " + ends[1] + " " + ends[2]
			if slices.Contains(before, route) ||
				!slices.Contains(n.edited(f.Fix, all, f.Text).deliveries(t), route) {
				t.Errorf("seed %d: %q is wrong in %+v", seed, f.Line(), n)
			}
			tried["networkTTL"]++
			n.wantNoHarm(t, seed, before, f.Fix, f.Text)
		}
	}
	if min(tried["routing"], tried["networkTTL"]) < adviceSeeds/8 {
		t.Errorf("too few edits were tried: %v", tried)
	}
}

func TestWithAnyBrokerBacklogsFollowUnlessTheCheckNamesARisk(t *testing.T) {
	t.Parallel()
	tried := 0
	for seed := range uint64(2 * adviceSeeds) {
		n := randomNetwork(seed)
		n.clients = config.AnyBroker
		n.hasPeerGroups = n.isGuarded && seed%2 == 0
		// A list that excludes the topics is the owner's choice.
		excludesTopics := slices.ContainsFunc(n.connectors, func(c connector) bool { return c.noTopics })
		hasRisk := slices.ContainsFunc(n.check(t).Findings, func(f configcheck.Finding) bool {
			return f.Level == configcheck.Risk && f.Rule != configcheck.OpenListener
		})
		if !excludesTopics && !hasRisk {
			tried++
			n.wantBacklogsToFollow(t, seed)
		}
	}
	if tried < adviceSeeds/8 {
		t.Errorf("only %d networks have no risk", tried)
	}
}

func isOf(rule configcheck.Rule) func(configcheck.Finding) bool {
	return func(f configcheck.Finding) bool { return f.Rule == rule }
}

// strands reports whether a worker that moves between two brokers, both of which the sender
// reaches, leaves messages behind for good.
func (n network) strands(t *testing.T) bool {
	routes, play, queue := n.deliveries(t), n.start(t), 0
	for origin := range n.brokers {
		for first := range n.brokers {
			for second := range n.brokers {
				reaches := func(to int) bool {
					return slices.Contains(routes, fmt.Sprintf("Q. b%d b%d", origin, to))
				}
				if first == origin || first == second || !reaches(first) || !reaches(second) {
					continue
				}
				queue++
				got := play("sub b%[2]d Q.%[4]d as W%[4]d ack=manual\nrun 2s\nsend b%[1]d Q.%[4]d n=4\n"+
					"run 2s\nclose W%[4]d\nsub b%[3]d Q.%[4]d as X%[4]d\nrun 20s\ncount X%[4]d",
					origin, first, second, queue)
				if !strings.Contains(got, " 4 different") {
					return true
				}
			}
		}
	}
	return false
}

func TestACheckSaysWhetherAWorkerThatMovesCanStrandMessages(t *testing.T) {
	t.Parallel()
	stranding := 0
	for seed := range uint64(adviceSeeds) {
		n := randomNetwork(seed)
		findings := n.check(t).Findings
		isReported := slices.ContainsFunc(findings, isOf(configcheck.Strands)) ||
			slices.ContainsFunc(findings, isOf(configcheck.OneWay))
		if strands := n.strands(t); strands != isReported {
			t.Errorf("seed %d: strands %t, reported %t, in %+v", seed, strands, isReported, n)
		} else if strands {
			stranding++
		}
	}
	if stranding < adviceSeeds/8 || stranding > adviceSeeds*7/8 {
		t.Errorf("%d of %d networks strand messages", stranding, adviceSeeds)
	}
}
