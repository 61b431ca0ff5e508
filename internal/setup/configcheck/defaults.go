package configcheck

import (
	"os"
	"slices"
	"strings"

	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
)

// defaults are the effects of a file that a program may not expect, each with what to do about it.
// They are notes and no findings, because a file does not show what its programs rely on. The ones
// that can stop a program are first.
var defaults = []struct {
	lines     []string
	appliesTo func(*config.Config, *config.Broker) bool
}{
	{[]string{
		"A user of the HTTP or JMX port who is no administrator sees only the messages that the",
		"authorizationPlugin lets the user's roles read. Give such users their teams' groups as roles,",
		"and the role fileserver if they download blobs. Give Prometheus the role hopwire-monitor."},
		func(c *config.Config, b *config.Broker) bool {
			// Flags and variables can open both ports, so a file without a web server counts too.
			return b.Authorization != nil && (c.Web == nil || c.Web.HasLogin())
		}},
	{[]string{
		"An HTTP or JMX port without users shows messages and makes changes only with one of the",
		"broker's own logins. Give your scripts such a login, or start with --http-users FILE."},
		func(c *config.Config, b *config.Broker) bool {
			return b.DemandsLogins() && (c.Web == nil || !c.Web.HasLogin())
		}},
	{[]string{
		"Jolokia obeys your jolokia-access.xml, including its limits on hosts, methods and origins.",
		"If that file forbids what your scripts do, change it."},
		func(c *config.Config, _ *config.Broker) bool {
			_, err := os.Stat(c.JolokiaPolicy)
			return err == nil
		}},
	{[]string{
		"A message from another broker gets its bridge's user as JMSXUserID, unless that user may read",
		"and write every destination. To keep the sender's name, and to let no other user claim to be",
		"a broker, name the bridges' group in peerGroups."},
		func(_ *config.Config, b *config.Broker) bool {
			return b.PopulateUserID && b.Authenticates() && b.PeerGroups == nil
		}},
	{[]string{
		"A send with a reused id and another body fails once the dead letter queue has no spare space.",
		`Give each message an id of its own, or set sendReusedIdToDLQ="false" to drop such messages.`},
		func(_ *config.Config, b *config.Broker) bool {
			return anyPolicy(b, func(e *policy.Entry) bool {
				return e.DuplicateWindow > 0 && e.ReusedIDs == policy.KeepSomeReusedIDs
			})
		}},
	{[]string{
		"A STOMP SEND with a receipt is stored unless it has persistent:false. A SUBSCRIBE with an",
		"unknown ack mode is refused, and so is an UNSUBSCRIBE that would delete an open subscription.",
		"Write ack:auto, client or client-individual, and close a subscription by its id first."},
		func(_ *config.Config, b *config.Broker) bool {
			return serves(b, "stomp", "ws", "wss", "auto")
		}},
	{[]string{
		"A message with AMQ_SCHEDULED_DELAY waits for its time, even without schedulerSupport.",
		`To deliver it at once, as ActiveMQ does, set schedulerSupport="false".`},
		func(_ *config.Config, b *config.Broker) bool {
			return b.Scheduler != nil && b.Scheduler.IsImplicit
		}},
	{[]string{
		"Messages in doubt wait for a Hopwire peer without a time limit, unless you set inDoubtTimeout.",
		"Run hopwire retire NAME for a broker that is gone for good."},
		func(_ *config.Config, b *config.Broker) bool {
			hasNoTimeout := func(c *config.Network) bool { return c.InDoubtTimeout == 0 }
			return slices.ContainsFunc(b.Networks, hasNoTimeout)
		}},
	{[]string{
		"Between Hopwire brokers, a virtual topic's queue collects messages on each broker, even while",
		"nobody reads it; delete unused ones. A durable subscriber that changes its broker gets its",
		"backlog, perhaps with flagged repeats. After a start, sends to topics wait up to 5 s for the",
		"known peers, so retire a peer that is gone for good."},
		func(_ *config.Config, b *config.Broker) bool {
			return len(b.Networks) > 0 && !b.RoamingClients
		}},
	{[]string{
		"A message group has one consumer on all linked Hopwire brokers. If your sites use the same",
		"group ids for unrelated messages, start all brokers with --clients=own-broker."},
		func(_ *config.Config, b *config.Broker) bool {
			hasLease := anyPolicy(b, func(e *policy.Entry) bool { return e.NetworkGroupLease != 0 })
			return len(b.Networks) > 0 && !b.RoamingClients && !b.HasSeparateSites() && !hasLease
		}},
	{[]string{
		"A durable subscriber whose user may no longer read a topic does not get that topic's backlog.",
		"Let subscribers empty their backlog before you withdraw a permission."},
		func(_ *config.Config, b *config.Broker) bool { return b.Authorization != nil }},
	{[]string{
		"A property file has characters outside ASCII, which are read in its bean's fileEncoding, as in",
		"ActiveMQ. If your passwords or names rely on reading it as ISO 8859-1, remove fileEncoding."},
		func(c *config.Config, _ *config.Broker) bool { return c.UsesRareEncoding }},
}

// noteDefaults adds a note for each of the defaults that concerns some of the brokers.
func (r *Report) noteDefaults() {
	for _, d := range defaults {
		var files []string
		for _, f := range r.Files {
			if f.Config != nil && d.appliesTo(f.Config, f.Config.Broker()) {
				files = append(files, f.Path)
			}
		}
		note := strings.Join(d.lines, "\n")
		switch {
		case len(files) == 0:
			continue
		case len(files) < len(r.Files):
			note += "\nThis concerns " + listOf(files, maxListed) + "."
		}
		r.Notes = append(r.Notes, note)
	}
}

func anyPolicy(b *config.Broker, applies func(*policy.Entry) bool) bool {
	return slices.ContainsFunc(append([]*policy.Entry{b.Policy.Default}, b.Policy.Entries...),
		func(e *policy.Entry) bool { return e != nil && applies(e) })
}

// serves reports whether a broker has a connector with one of some schemes.
func serves(b *config.Broker, schemes ...string) bool {
	isWanted := func(t *config.Transport) bool { return hasScheme(t, schemes) }
	return slices.ContainsFunc(Opened(b), isWanted)
}

func hasScheme(t *config.Transport, schemes []string) bool {
	scheme, _, _ := strings.Cut(t.URI.Scheme, "+")
	return slices.Contains(schemes, scheme) && !t.URI.OnlyOpenWire()
}
