package configcheck

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/config/datasource"
	"hopwire/internal/config/uri"
)

// The rules of check --production, one for each item of docs/operating/checklist.md that the files
// can answer.
const (
	ProductionStore      Rule = "production-store"
	ProductionLimits     Rule = "production-limits"
	ProductionEncryption Rule = "production-encryption"
	ProductionLogin      Rule = "production-login"
	ProductionRights     Rule = "production-rights"
	ProductionPeers      Rule = "production-peers"
	ProductionConsole    Rule = "production-console"
	ProductionSecrets    Rule = "production-secrets"
	ProductionNetwork    Rule = "production-network"
	// ProductionFindings is the item that any other error, missing feature or risk fails.
	ProductionFindings Rule = "production-findings"
)

// Item is one line of the checklist for production.
type Item struct {
	Rule   Rule   `json:"rule"`
	Text   string `json:"text"`
	Passed bool   `json:"passed"`
}

// productionItems are the checklist. A check returns its findings without level and rule.
var productionItems = []struct {
	rule  Rule
	text  string
	check func(*File) []Finding
}{
	{ProductionStore, "messages are stored, in a fixed directory or a database", storeIsFixed},
	{ProductionLimits, "systemUsage limits the memory and the disk", usageIsLimited},
	{ProductionEncryption, "connections between machines have TLS", connectionsAreEncrypted},
	{ProductionLogin, "ports beyond loopback need a login that is hard to guess", clientsLogIn},
	{ProductionRights, "ports beyond loopback check permissions", permissionsAreInForce},
	{ProductionPeers, "beyond loopback, only peerGroups may open a bridge", peersAreNamed},
	{ProductionConsole, "the file's console has a login, and TLS beyond loopback", consoleIsClosed},
	{ProductionSecrets, "other users of the machine cannot read the secrets", secretsArePrivate},
	{ProductionNetwork, "a network says whether it routes", routingIsChosen},
}

// CheckProduction goes through the checklist. It fills in r.Production, and adds a risk for each
// place that fails an item. A StrictOnly finding fails the last item only if strict is set.
func (r *Report) CheckProduction(strict bool) {
	clean := true
	for _, f := range r.Findings {
		switch {
		case (f.Level == Risk || f.Level == NotServed) && f.StrictOnly && !strict:
			r.Tolerated++
		case f.Level == Error, f.Level == NotServed, f.Level == Risk:
			clean = false
		}
	}
	items := productionItems
	if slices.ContainsFunc(r.Files, func(f *File) bool { return !f.isComplete }) {
		items = nil // a file with errors lacks the values that they need
	}
	for _, item := range items {
		passed := true
		for _, f := range r.Files {
			for _, found := range item.check(f) {
				found.Level = Risk
				found.Rule = item.rule
				r.Findings = append(r.Findings, found)
				passed = false
			}
		}
		r.Production = append(r.Production, Item{item.rule, item.text, passed})
	}
	text := "the files are served, without any other risk"
	if r.Tolerated > 0 {
		text += " that this checklist counts"
	}
	r.Production = append(r.Production, Item{ProductionFindings, text, clean})
	sortFindings(r.Findings, r.Files)
	r.Notes = nil // they compare with ActiveMQ, and would bury the checklist
}

// IsReady reports whether every item of the checklist has passed.
func (r *Report) IsReady() bool {
	return !slices.ContainsFunc(r.Production, func(i Item) bool { return !i.Passed })
}

func storeIsFixed(f *File) []Finding {
	b := f.Config.Broker()
	switch p := b.Persistence; {
	case p.Memory:
		return []Finding{{Pos: b.Pos, Text: "broker " + b.Name + " has no store",
			Consequence: "a restart loses all messages",
			Fix:         `remove persistent="false", and give it a <kahaDB> or a <replicatedStore>`}}
	case p.Database == nil && (!p.HasOwnDirectory || !filepath.IsAbs(p.Directory)):
		dir, _ := filepath.Abs(p.Directory) // it fails only without a working directory
		return []Finding{{Pos: b.Pos,
			Text:        "the store has no absolute directory of its own",
			Consequence: "with another brokerName or working directory, the broker may start empty",
			Fix:         fmt.Sprintf("set the adapter's directory to the one in use; here that is %s", dir)}}
	}
	return nil
}

func usageIsLimited(f *File) []Finding {
	b := f.Config.Broker()
	var missing []string
	for _, l := range []struct {
		name string
		config.Limit
	}{{"memoryUsage", b.Usage.Memory}, {"storeUsage", b.Usage.Store}, {"tempUsage", b.Usage.Temp}} {
		isUnlimited := l.Bytes == 0 && l.Percent == 0
		if l.Default || isUnlimited {
			missing = append(missing, l.name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return []Finding{{Pos: b.Pos, Text: "the file sets no limit for " + strings.Join(missing, ", "),
		Consequence: "a backlog may take more of the machine than you have planned",
		Fix:         "add them to <systemUsage>; see docs/operating/system-usage.md"}}
}

// onLoopback reports whether a host is on loopback.
func onLoopback(host string) bool { return uri.OnLoopback(net.JoinHostPort(host, "1")) }

// reachable returns the transport connectors that other machines can reach.
func reachable(b *config.Broker) []*config.Transport {
	return slices.DeleteFunc(Opened(b),
		func(t *config.Transport) bool { return onLoopback(t.URI.Host) })
}

const inClearText = "passwords and messages cross the network in clear text"

func connectionsAreEncrypted(f *File) (out []Finding) {
	b := f.Config.Broker()
	for _, t := range reachable(b) {
		if !t.URI.Encrypted() {
			out = append(out, Finding{Pos: t.Pos, Text: "connector " + t.Name + " has no TLS",
				Consequence: inClearText, Fix: "use " + uri.WithTLS(t.URI.Scheme) +
					":// with an <sslContext>, or listen on 127.0.0.1"})
		}
	}
	for _, n := range b.Networks {
		if n.AutoStart && dialsInClearText(n) {
			out = append(out, Finding{Pos: n.Pos,
				Text:        "network connector " + n.Name + " can dial another machine without TLS",
				Consequence: inClearText, Fix: "list ssl:// addresses; for dns://, set transportType=ssl"})
		}
	}
	if r := b.Persistence.Replication; r != nil && !r.Bind.Encrypted() && !onLoopback(r.Bind.Host) {
		out = append(out, Finding{Pos: r.Pos, Text: "<replicatedStore> has no TLS",
			Consequence: "messages cross the network in clear text", Fix: "use ssl:// in all addresses"})
	}
	if d := b.Persistence.Database; d != nil && databaseAllowsClearText(d) {
		out = append(out, Finding{Pos: d.Pos, Text: "the data source does not demand TLS",
			Consequence: "messages can cross the network in clear text",
			Fix:         "add sslmode=verify-full to its URL; for MySQL, sslMode=VERIFY_IDENTITY"})
	}
	return append(out, directoriesInClearText(b)...)
}

func dialsInClearText(n *config.Network) bool {
	if n.Agent != nil {
		// Whoever announces itself by multicast chooses its own scheme.
		isSSL := func(o config.Option) bool { return o.Name == "transportType" && o.Value == "ssl" }
		return n.URI.Scheme == "multicast" || !slices.ContainsFunc(n.URI.Options, isSSL)
	}
	for _, link := range n.Links {
		for _, peer := range link.Peers {
			if !peer.URI.Encrypted() && !onLoopback(peer.URI.Host) {
				return true
			}
		}
	}
	return false
}

func databaseAllowsClearText(d *config.Database) bool {
	demands := []datasource.Mode{datasource.Require, datasource.VerifyCA, datasource.VerifyFull}
	return !slices.Contains(demands, d.TLS.Mode) &&
		slices.ContainsFunc(d.Hosts, func(h datasource.Host) bool { return !onLoopback(h.Name) })
}

func permissionsAreInForce(f *File) []Finding {
	b := f.Config.Broker()
	if b.Authorization != nil || len(reachable(b)) == 0 {
		return nil
	}
	return []Finding{{Pos: b.Pos, Text: "broker " + b.Name + " has no authorizationPlugin",
		Consequence: "every client may read and delete all messages",
		Fix:         "grant permissions to groups; see docs/security/security.md#permissions"}}
}

func peersAreNamed(f *File) []Finding {
	b := f.Config.Broker()
	takesBridges := func(t *config.Transport) bool { return t.URI.IsOpenWire() }
	if b.PeerGroups != nil || !slices.ContainsFunc(reachable(b), takesBridges) {
		return nil
	}
	return []Finding{{Pos: b.Pos, Text: "broker " + b.Name + " has no peerGroups",
		Consequence: "every client may connect as a bridge, under any broker's name",
		Fix:         `set peerGroups="bridges" on <broker>, with only the bridges' users in that group`}}
}

func consoleIsClosed(f *File) (out []Finding) {
	w := f.Config.Web
	if w == nil {
		return nil
	}
	if !w.HasLogin() {
		out = append(out, Finding{Pos: w.Pos, Text: "the console has no login",
			Consequence: "every user of this machine can open it",
			Fix:         "name its users in the file; see docs/operating/http.md#users-and-roles"})
	}
	for _, p := range w.ServedPorts() {
		if p.Keys == nil && !p.IsLoopback() && !w.Clients.AreLocal() {
			out = append(out, Finding{Pos: w.Pos, Text: "the console at " + p.URL() + " has no TLS",
				Consequence: inClearText, Fix: "give it a key store, or listen on 127.0.0.1"})
		}
	}
	for _, user := range weakConsoleUsers(w) {
		out = append(out, weakPassword(w.Pos, "the console's user "+user))
	}
	return out
}

func routingIsChosen(f *File) (out []Finding) {
	for _, n := range Routing(f.Config.Broker()) {
		if !n.AlwaysRouted {
			out = append(out, Finding{Pos: n.Pos,
				Text:        "network connector " + n.Name + " has neither routing nor a networkTTL",
				Consequence: "how far it reaches depends on whether the broker is started with --one-hop",
				Fix:         `set routing="true", or networkTTL="1" for ActiveMQ's single hop`})
		}
	}
	return out
}
