package config

import (
	"cmp"
	"fmt"
	"html"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/config/schema"
	"hopwire/internal/config/spring"
	"hopwire/internal/config/uri"
	"hopwire/internal/java/jasypt"
	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig"
)

const (
	// MaxMembers limits the members and learners of a group. It repeats the limit of package member.
	MaxMembers = 15
	// minTokenBytes is the shortest securityToken beyond loopback. Whoever can read a handshake can
	// try tokens offline.
	minTokenBytes = 16
)

// Replication is a replicatedStore. Its addresses are as uri.MemberAddress returns them.
type Replication struct {
	Pos              Pos
	Address          string // this member's, which is in Voters or Learners
	Bind             *URI   // where it listens; its scheme and TLS options apply to all connections
	Voters, Learners []string
	Token            string // securityToken; "" only on loopback
	Weight           int
	ElectionTimeout  time.Duration
	RelayClients     bool
}

// String names the member, and so keeps the token out of any message.
func (r *Replication) String() string { return "member " + r.Address }

// Members returns the voters and the learners.
func (r *Replication) Members() []string { return slices.Concat(r.Voters, r.Learners) }

// SameGroup reports whether one of two brokers lists the other as a member. Either may be nil.
func (r *Replication) SameGroup(other *Replication) bool {
	return r != nil && other != nil &&
		(slices.Contains(r.Members(), other.Address) || slices.Contains(other.Members(), r.Address))
}

// replicationBinder binds one <replicatedStore>.
type replicationBinder struct {
	*builder
	n      *bean
	scheme string // of the addresses so far
	failed bool   // an address has been refused
}

// replication binds <replicatedStore>. The caller checks the key store.
func (b *builder) replication(broker, n *bean) *Replication {
	x := &replicationBinder{builder: b, n: n}
	r := &Replication{Pos: n.pos, Token: n.text("securityToken"), Weight: n.int("weight")}
	r.ElectionTimeout = n.millis("electionTimeout")
	r.RelayClients = n.bool("relayClients")
	r.Voters = x.list("members", nil)
	r.Learners = x.list("learners", r.Voters)
	bind, advertise := x.ownAddresses()
	r.Bind = bind
	x.checkOptions(bind)
	switch {
	case x.failed:
	case len(r.Voters) == 0:
		b.Problem(n.at("members"), "<replicatedStore> has no members").
			Fix("list three or five, as in members=\"tcp://a:61619,tcp://b:61619,tcp://c:61619\"")
	default:
		r.Address = x.findSelf(r.Members(), bind, advertise)
		x.checkVoters(r)
		x.checkSecurity(r)
	}
	if broker.bool("deleteAllMessagesOnStartup") {
		b.Problem(broker.at("deleteAllMessagesOnStartup"), "deleteAllMessagesOnStartup would empty a "+
			"<replicatedStore> at every failover").Fix("remove it")
	}
	if !broker.bool("persistent") {
		b.Problem(broker.at("persistent"), "with persistent=\"false\" there is no store to replicate, "+
			"and every member would be a master").Fix("remove it, or remove <replicatedStore>")
	}
	return r
}

// refuse reports an attribute whose addresses cannot be used. Only the first one is reported.
func (x *replicationBinder) refuse(name string, err error) {
	if !x.failed {
		a := advice.Of(err)
		x.Problem(x.n.at(name), "%s on <replicatedStore>: %s", name, a.Text).
			Fix("%s", cmp.Or(a.Fix, "correct the address"))
	}
	x.failed = true
}

// parse returns an address of an attribute, or nil after a problem.
func (x *replicationBinder) parse(name, text, defaultPort string) *URI {
	u, err := uri.ParseMember(text, defaultPort, name == "bind")
	if err == nil && u.Scheme != "" && u.Scheme != cmp.Or(x.scheme, u.Scheme) {
		err = advice.New("tcp:// and ssl:// are mixed", "give all addresses the same scheme")
	}
	if err != nil {
		x.refuse(name, err)
		return nil
	}
	x.scheme = cmp.Or(x.scheme, u.Scheme)
	return u
}

// list binds members or learners. others are the addresses that are already taken.
func (x *replicationBinder) list(name string, others []string) (list []string) {
	texts := x.n.list(name)
	if len(others)+len(texts) > MaxMembers {
		x.refuse(name, advice.New(fmt.Sprintf("a group has at most %d members, including its learners",
			MaxMembers), "list fewer"))
		return nil
	}
	x.failed = x.failed || x.Muted(x.n.at(name))
	for _, text := range texts {
		u := x.parse(name, text, uri.MemberPort)
		switch {
		case u == nil:
		case slices.Contains(list, u.Address()) || slices.Contains(others, u.Address()):
			x.refuse(name, advice.New(u.Address()+" is listed twice", "remove one"))
		default:
			list = append(list, u.Address())
		}
	}
	return list
}

// ownAddresses binds bind and advertise, each of which takes a missing port from the other.
// advertise is nil if it is not set.
func (x *replicationBinder) ownAddresses() (bind, advertise *URI) {
	if text := x.n.text("bind"); text != "" {
		bind = x.parse("bind", text, "")
	}
	bind = cmp.Or(bind, &URI{Host: "0.0.0.0"})
	if text := x.n.text("advertise"); text != "" {
		advertise = x.parse("advertise", text, cmp.Or(bind.Port, uri.MemberPort))
	}
	if advertise != nil {
		bind.Port = cmp.Or(bind.Port, advertise.Port)
	}
	bind.Scheme, bind.Port = cmp.Or(x.scheme, "tcp"), cmp.Or(bind.Port, uri.MemberPort)
	x.failed = x.failed || x.Muted(x.n.at("bind")) || x.Muted(x.n.at("advertise"))
	return bind, advertise
}

// checkOptions accepts only the options of TLS on bind.
func (x *replicationBinder) checkOptions(bind *URI) {
	for _, o := range bind.Options {
		if name := uri.TLSOptionName(o); name == "" || !bind.Encrypted() {
			x.refuse("bind", advice.New("option "+o.Name+" has no effect here",
				"only ssl:// takes options: "+strings.Join(tlsconfig.OptionNames, ", ")))
		} else if !new(tlsconfig.Options).Set(name, o.Value) {
			x.refuse("bind", advice.New("option "+o.Name+" is not valid", "write true or false"))
		}
	}
	if bind.Encrypted() {
		x.checkTLSOptions(bind, x.n.at("bind"))
	}
}

// findSelf returns the broker's own entry among the members.
func (x *replicationBinder) findSelf(members []string, bind, advertise *URI) string {
	switch {
	case advertise != nil && slices.Contains(members, advertise.Address()):
		return advertise.Address()
	case advertise != nil:
		x.Problem(x.n.at("advertise"), "advertise is %s, which is not in members or learners",
			advertise.Address()).Fix("write it as it stands there")
		return ""
	case slices.Contains(members, bind.Address()):
		return bind.Address()
	}
	host, _ := os.Hostname() // without one, nothing matches
	found := slices.DeleteFunc(slices.Clone(members), func(member string) bool {
		name, port, _ := net.SplitHostPort(member)
		return port != bind.Port || !sameHostName(name, strings.ToLower(host))
	})
	const fix = "set advertise to this broker's entry"
	switch len(found) {
	case 1:
		return found[0]
	case 0:
		x.Problem(x.n.pos, "this broker is not in members or learners: neither %s (bind) nor %s (its "+
			"host name) is listed", bind.Address(), net.JoinHostPort(host, bind.Port)).Fix(fix)
	default:
		x.Problem(x.n.pos, "both %s and %s fit this machine's host name", found[0], found[1]).Fix(fix)
	}
	return ""
}

// sameHostName reports whether two names are equal, or one is the other with a domain.
func sameHostName(a, b string) bool {
	return a == b || strings.HasPrefix(a, b+".") || strings.HasPrefix(b, a+".")
}

func (x *replicationBinder) checkVoters(r *Replication) {
	switch at, n := x.n.at("members"), len(r.Voters); {
	case n == 1:
		x.Risk(at, "the group has one voter").So("there is no failover, and a send is confirmed when " +
			"one disk has it").Fix("add two, with hopwire members add and in this list")
	case n == 2:
		x.Risk(at, "the group has two voters").So("it confirms nothing while either one is away").
			Fix("add a third")
	case n%2 == 0:
		x.Risk(at, "the group has %d voters", n).So("it survives no more failures than one of %d", n-1).
			Fix("use an odd number, and list the other member in learners")
	}
}

func (x *replicationBinder) checkSecurity(r *Replication) {
	const tokenFix = "give all members the same random one, such as the output of openssl rand -hex 16"
	at := x.n.at("securityToken")
	if _, encrypted := jasypt.Encrypted(r.Token); encrypted {
		x.Problem(at, "securityToken: ENC(...) is decrypted only in a property file").
			Fix("move it to a property file, and use a placeholder here")
	}
	if !slices.ContainsFunc(append(r.Members(), r.Bind.Address()), isRemote) {
		if r.RelayClients && r.Token == "" && !x.Muted(at) {
			x.Problem(x.n.at("relayClients"), "relayClients needs a securityToken, or any user of this "+
				"machine could pose as any client").Fix(tokenFix)
		}
		return
	}
	if len(r.Token) < minTokenBytes {
		x.Problem(at, "<replicatedStore> reaches beyond loopback, so it needs a securityToken of at "+
			"least %d characters", minTokenBytes).Fix(tokenFix)
	}
	if !r.Bind.Encrypted() {
		x.Risk(x.n.at("members"), "the members use tcp:// beyond loopback").
			So("anyone on the network between them can read and change messages").
			Fix("use ssl:// with an <sslContext>, unless that network is trusted")
	}
}

func isRemote(hostPort string) bool { return !uri.OnLoopback(hostPort) }

// levelDBReplacement returns the <replicatedStore> for a <replicatedLevelDB>. That names no
// members, because ZooKeeper knew them. Its securityToken is not shown.
func (b *builder) levelDBReplacement(n *spring.Node) string {
	resolved := func(name string) string {
		value, _ := b.doc.TryResolve(n.Get(name)) // the default stands in for an unknown value
		return value
	}
	bind := &URI{Host: "0.0.0.0", Port: uri.MemberPort}
	if a, err := address.Split(resolved("bind")); err == nil {
		bind.Host = cmp.Or(a.Host, bind.Host)
		if a.Port != "" && a.Port != "0" {
			bind.Port = a.Port
		}
	}
	count, err := schema.ParseInt(resolved("replicas"))
	if err != nil || count < 1 || count > MaxMembers {
		count = 3
	}
	var members []string
	for i := range count {
		members = append(members, fmt.Sprintf("tcp://HOST%d:%s", i+1, bind.Port))
	}
	advertise := ""
	if host := n.Get("hostname"); host != "" {
		advertise = "tcp://" + host + ":" + bind.Port
	}
	parts := []string{"<replicatedStore"}
	for _, a := range [][2]string{{"directory", n.Get("directory")},
		{"bind", "tcp://" + bind.Address()}, {"advertise", advertise},
		{"members", strings.Join(members, ",")}, {"securityToken", "${replication.token}"},
		{"weight", n.Get("weight")}} {
		if a[1] != "" {
			parts = append(parts, a[0]+`="`+html.EscapeString(a[1])+`"`)
		}
	}
	return strings.Join(parts, " ") + "/>"
}
