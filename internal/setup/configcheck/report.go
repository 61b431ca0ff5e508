package configcheck

import (
	"fmt"
	"maps"
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/setup/topology"
)

// MaxFiles is how many files one check takes.
const MaxFiles = 2000

// Report is the result of a check.
type Report struct {
	Files []*File
	// Findings are those of all files and of their network, the most serious first.
	Findings []Finding
	// NewReach lists the brokers that reach each other between Hopwire brokers and not in ActiveMQ.
	NewReach []Reach
	// Notes are paragraphs about what the files cannot show. They do not affect the verdict.
	Notes []string
	// Suggestions do not affect the verdict either.
	Suggestions []Suggestion
	// Production is the checklist, after CheckProduction.
	Production []Item
	// Tolerated counts the risks that would have failed the checklist if it had been strict.
	Tolerated int

	network *topology.Network
	keys    map[keystore.Files]*tlsconfig.Credentials // nil for files that cannot be read
}

// Reach says that messages of one broker reach consumers on other brokers.
type Reach struct {
	From string   `json:"from"`
	To   []string `json:"to"`
}

// Check combines files into a report; several files are also checked as a network. hosts maps a
// host or host:port of a network connector to the name or file of a broker.
func Check(files []*File, hosts map[string]string) (*Report, error) {
	members, err := membersOf(files, hosts)
	if err != nil {
		return nil, err
	}
	r := &Report{Files: files, network: topology.New(members),
		keys: map[keystore.Files]*tlsconfig.Credentials{}}
	for _, f := range files {
		r.Findings = append(r.Findings, f.Findings...)
	}
	if len(members) > 1 {
		r.checkGroups(members)
		r.checkNetwork()
	} else if len(members) == 1 {
		for _, n := range Routing(members[0].Broker) {
			if !n.AlwaysRouted {
				r.Findings = append(r.Findings, defaultTTL(n))
			}
		}
		r.checkDevices(nil)
	}
	r.checkClients()
	r.noteForeignPages()
	r.noteDefaults()
	r.noteSessionExpiry()
	r.noteMixedNetwork()
	r.noteSharedIDs()
	r.noteMapping()
	r.suggest()
	sortFindings(r.Findings, files)
	return r, nil
}

// Verdict is the verdict on all files together.
func (r *Report) Verdict() Verdict { return VerdictOf(r.Findings) }

func membersOf(files []*File, hosts map[string]string) ([]topology.Member, error) {
	var members []topology.Member
	for _, f := range files {
		if f.Config != nil {
			members = append(members, topology.Member{File: f.Path, Broker: f.Config.Broker(),
				Hosts: memberHosts(f.Config.Broker())})
		}
	}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		i, err := findMember(members, hosts[host])
		if err != nil && len(members) == len(files) { // else the broker may be in an unreadable file
			return nil, fmt.Errorf("--host %s=%s: %w", host, hosts[host], err)
		} else if err == nil {
			members[i].Hosts = append(members[i].Hosts, host)
		}
	}
	return members, nil
}

// findMember finds a broker by its file or its name.
func findMember(members []topology.Member, name string) (int, error) {
	var found []int
	var names []string
	for i, m := range members {
		if m.File == name {
			return i, nil
		}
		names = append(names, m.Broker.Name)
		if m.Broker.Name == name {
			found = append(found, i)
		}
	}
	switch len(found) {
	case 0:
		return 0, fmt.Errorf("no file has a broker named %s; the brokers are %s", name,
			listOf(names, maxListed))
	case 1:
		return found[0], nil
	}
	return 0, fmt.Errorf("several brokers are named %s; give the broker's file in place of its name",
		name)
}

// maxListed is how many names a sentence lists.
const maxListed = 8

func (r *Report) add(level Level, rule Rule, at config.Pos, text, consequence, fix string) {
	r.Findings = append(r.Findings, Finding{Level: level, Rule: rule, Pos: at, Text: text,
		Consequence: consequence, Fix: fix})
}

// caution adds a risk that is StrictOnly.
func (r *Report) caution(rule Rule, at config.Pos, text, consequence, fix string) {
	r.Findings = append(r.Findings, Finding{Level: Risk, Rule: rule, Pos: at, Text: text,
		Consequence: consequence, Fix: fix, StrictOnly: true})
}

// lineOf returns file:line.
func lineOf(p config.Pos) string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Readable reports whether every file gave a broker, with or without errors.
func (r *Report) Readable() bool {
	return !slices.ContainsFunc(r.Files, func(f *File) bool { return f.Config == nil })
}
