package script

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"hopwire/internal/bridge/options"
	"hopwire/internal/sim"
)

func (s *Script) node(name string) (*sim.Node, error) {
	if n := s.w.Node(name); n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("no broker %q", name)
}

// nodes returns the brokers of a list such as a,b.
func (s *Script) nodes(names string) (list []*sim.Node, err error) {
	for name := range strings.SplitSeq(names, ",") {
		n, err := s.node(name)
		if err != nil {
			return nil, err
		}
		list = append(list, n)
	}
	return list, nil
}

// running returns the named broker, or an error if it is down.
func (s *Script) running(name string) (*sim.Node, error) {
	n, err := s.node(name)
	if err == nil && !n.Up() {
		return nil, fmt.Errorf("broker %s is down", name)
	}
	return n, err
}

func (s *Script) broker(l line) error {
	c := sim.NodeConfig{Name: l.word(0), ActiveMQ: l.has("activemq"), Level: l.number("level", 0),
		TempStore: l.has("tempStore"),
		Forgets:   l.has("forgets"), AckLag: l.time("ackLag", 0), Fault: s.opt.Fault,
		HubLinks: l.number("hubLinks", 0),
		Hosts:    strings.Split(l.option("hosts", ""), ","),
		Members:  l.amount("members", 0, maxVoters), Learners: l.amount("learners", 0, maxVoters)}
	c.DetourRecords = l.number("detourRecords", 0)
	if c.Name == "" || s.w.Node(c.Name) != nil {
		return errors.New("a broker needs a unique name")
	}
	var err error
	if c.Permissions, err = permissionsOf(l.option("rights", "")); err != nil {
		return err
	}
	if c.File, err = s.fileOf(l); err != nil {
		return err
	}
	s.perms[c.Name] = c.Permissions
	return s.awaitMaster(s.w.Broker(c))
}

// permissionsOf parses (user:letters:pattern,...). An entry without letters restricts the user and
// grants nothing.
func permissionsOf(text string) (sim.Permissions, error) {
	if text == "" {
		return nil, nil
	}
	perms := sim.Permissions{}
	for one := range strings.SplitSeq(text, ",") {
		if err := give(perms, strings.TrimSpace(one)); err != nil {
			return nil, err
		}
	}
	return perms, nil
}

func give(perms sim.Permissions, text string) error {
	f := strings.SplitN(text, ":", 3)
	if len(f) != 3 {
		return fmt.Errorf("write user:rwa:pattern, not %q", text)
	}
	perms[f[0]] = append(perms[f[0]], sim.Grant{Letters: f[1], To: destination(f[2])})
	return nil
}

// grant gives a user another permission on a broker, from that broker's next start on.
func (s *Script) grant(l line) error {
	perms := s.perms[l.word(0)]
	if perms == nil {
		return fmt.Errorf("broker %q has no permissions", l.word(0))
	}
	return give(perms, l.word(1))
}

// shortNames are abbreviations of frequently used networkConnector attributes.
var shortNames = map[string]string{
	"conduit": "conduitSubscriptions", "decrease": "decreaseNetworkConsumerPriority",
	"dynamic": "dynamicallyIncludedDestinations", "static": "staticallyIncludedDestinations",
	"excluded": "excludedDestinations", "ttl": "networkTTL", "prefetch": "prefetchSize",
	"temps": "bridgeTempDestinations", "filter": "destinationFilter",
}

func (s *Script) link(l line) error {
	args := l.rest()
	from, to, oneWay := strings.Cut(l.word(0), "->")
	if !oneWay {
		if len(args) == 0 {
			return errors.New("write link a->b or link a=b")
		}
		from, to, args = args[0].name, args[0].value, args[1:] // a=b parses as an option
	}
	n, err := s.node(from)
	if err != nil {
		return err
	}
	o := options.Default(n.Compat())
	o.Duplex, o.URIs = !oneWay, []string{"sim://" + to}
	for _, a := range args {
		switch known, err := o.Set(cmp.Or(shortNames[a.name], a.name), a.value); {
		case err != nil:
			return err
		case !known:
			return fmt.Errorf("%s is not an attribute of a networkConnector", a.name)
		}
	}
	if err := o.Validate(); err != nil {
		return err
	}
	n.Connect(o)
	return nil
}
