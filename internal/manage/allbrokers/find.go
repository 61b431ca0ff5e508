package allbrokers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"hopwire/internal/manage/operate"
)

// finder works out which brokers the network has, and at which address each can be asked.
type finder struct {
	*Network
	local   *broker
	list    addressList
	listErr error

	entries []*entry
	known   map[string]*entry // by id, or by name if there is no id
	names   map[string]bool
	used    map[address]bool
	// probed has the brokers at the addresses of the file that nobody has announced, by id. It is nil
	// until those addresses have been asked.
	probed map[string]*broker
	// probeErr says why the first of those addresses that has failed could not be asked.
	probeErr error
}

// entry is a broker of the network. It has either a broker or the reason why it cannot be asked.
type entry struct {
	operate.RosterEntry
	broker *broker
	why    string
}

// find returns the brokers of the network, or with onlyLocal this broker alone. If wanted is not
// "", it may stop when it has found the broker of that name.
func (n *Network) find(ctx context.Context, onlyLocal bool, wanted string) (*round, error) {
	f := &finder{Network: n, known: map[string]*entry{}, names: map[string]bool{},
		used: map[address]bool{}}
	f.local = &broker{isLocal: true, base: "http://localhost", caller: &n.caller,
		transport: inProcess{n.caller.Local}}
	isAlone := []string{strconv.FormatBool(onlyLocal)}
	roster, err := Get[operate.Roster](ctx, f.local, RosterPath,
		url.Values{"local": isAlone, "brief": isAlone})
	if err != nil {
		return nil, err
	}
	f.list, f.listErr = readList(n.ports.options.File)
	f.add(roster)
	// The loop also visits the entries that it adds.
	for i := 0; i < len(f.entries) && !f.hasFound(wanted); i++ {
		if e := f.entries[i]; e.broker == nil && !e.Unmanageable {
			f.findInList(ctx, e)
		}
	}
	r := &round{}
	for _, e := range f.entries {
		switch {
		case e.broker != nil:
			r.brokers = append(r.brokers, e.broker)
		case e.Linked && f.listErr == nil && f.probeErr == nil:
			// No listed address has failed, so the operator has not listed this broker.
			r.linked = append(r.linked, e.Name)
		default:
			r.unanswered = append(r.unanswered, operate.Unanswered{Broker: e.Name, Why: e.why})
		}
	}
	slices.SortFunc(r.brokers, func(x, y *broker) int { return cmp.Compare(x.name, y.name) })
	return r, ctx.Err()
}

func (f *finder) hasFound(name string) bool {
	return name != "" && slices.ContainsFunc(f.entries,
		func(e *entry) bool { return e.Name == name && e.broker != nil })
}

// add adds the brokers of a roster that are not known yet. The very first one is the local broker.
func (f *finder) add(roster *operate.Roster) {
	for _, listed := range roster.Brokers {
		key := cmp.Or(listed.ID, listed.Name)
		if f.known[key] != nil {
			continue
		}
		e := &entry{RosterEntry: listed, why: listed.Silent}
		if f.names[e.Name] {
			e.Name += " (" + e.ID + ")"
		}
		f.known[key] = e
		f.names[e.Name] = true
		f.entries = append(f.entries, e)
		switch {
		case len(f.entries) == 1:
			// A ping of the roster's request may still use the broker without an id.
			f.local = &broker{name: e.Name, id: e.ID, isLocal: true, base: f.local.base,
				caller: f.local.caller, transport: f.local.transport}
			e.broker = f.local
			if own, err := parseAddress(string(e.Console)); err == nil {
				f.used[own] = true
			}
		case e.Silent == "":
			f.useAnnounced(e)
		}
	}
}

func (f *finder) useAnnounced(e *entry) {
	a, err := parseAddress(string(e.Console))
	if err != nil {
		e.why = "it announces no HTTP port; start it with --http, and add that address to " +
			f.fileName()
	} else if e.broker, err = f.brokerAt(a); err != nil {
		e.why = err.Error()
	} else {
		e.broker.name = e.Name
		e.broker.id = e.ID
		f.used[a] = true
	}
	if e.broker == nil && f.listErr != nil {
		e.why = fmt.Sprintf("broker %s cannot read its file of peers: %v", f.local.name, f.listErr)
	}
}

func (f *finder) brokerAt(a address) (*broker, error) {
	withLogin, err := f.permit(a, f.list)
	if err != nil {
		return nil, err
	}
	return &broker{base: a.String(), via: f.local.name, transport: f.ports.transport,
		withLogin: withLogin, caller: &f.caller}, nil
}

// findInList looks for a broker at the addresses of the file. That finds a broker whose bridges are
// down, that does not answer surveys, or that announces another address than the file has.
func (f *finder) findInList(ctx context.Context, e *entry) {
	if f.probed == nil {
		f.probe(ctx)
	}
	probed := f.probed[e.ID]
	if probed == nil {
		if e.Silent == "" && f.probeErr != nil { // the broker runs, so this may be the real cause
			e.why += "; of the addresses that are listed, " + f.probeErr.Error()
		}
		return
	}
	b := &broker{name: e.Name, id: e.ID, base: probed.base, via: probed.via,
		transport: probed.transport, withLogin: probed.withLogin, caller: probed.caller}
	if e.Silent != "" {
		// The survey has not passed this broker, so there may be further brokers behind it.
		roster, err := Get[operate.Roster](ctx, b, RosterPath, nil)
		if err != nil {
			e.why = err.Error()
			return
		}
		f.add(roster)
	}
	e.broker = b
}

func (f *finder) probe(ctx context.Context) {
	unused := slices.DeleteFunc(slices.Clone(f.list),
		func(a address) bool { return a.isPattern() || f.used[a] })
	found, errs := make([]*broker, len(unused)), make([]error, len(unused))
	inParallel(ctx, len(unused), func(ctx context.Context, i int) {
		b, err := f.brokerAt(unused[i])
		if err != nil {
			errs[i] = err
			return
		}
		self, err := b.identify(ctx, f.ports.probeTime(unused[i]))
		errs[i] = err
		if errors.Is(err, errSilent) {
			f.ports.noteTimeout(unused[i])
			errs[i] = fmt.Errorf("%s does not answer in time", unused[i])
		}
		if err == nil {
			b.id = self.ID
			found[i] = b
		}
	})
	f.probeErr = cmp.Or(errs...)
	f.probed = map[string]*broker{}
	for _, b := range found {
		if b != nil && f.probed[b.id] == nil { // each member of a replicated group gives the same id
			f.probed[b.id] = b
		}
	}
}
