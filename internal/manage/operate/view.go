package operate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// View is one broker's part of a map.
type View struct {
	ID     string     `json:"id"`
	Name   string     `json:"name"`
	Report *MapReport `json:"report"`
	Ends   []End      `json:"ends"`
}

// End is a bridge as one of its two brokers sees it.
type End struct {
	Peer      string `json:"peer"` // its name, or its address if it is NeverReached
	PeerID    string `json:"peerId,omitempty"`
	Kind      string `json:"kind"` // of the peer
	Connector string `json:"connector,omitempty"`
	Accepted  bool   `json:"accepted,omitempty"` // the peer has the connector
	Duplex    bool   `json:"duplex,omitempty"`
	State     string `json:"state"`
	Error     string `json:"error,omitempty"`
	Sent      int64  `json:"sent,omitempty"`
	Received  int64  `json:"received,omitempty"`
	Out       Flow   `json:"out,omitzero"`
	// InPerSecond is the rate of Received.
	InPerSecond float64 `json:"inPerSecond,omitempty"`
}

// NeverReached is the kind of a broker of which only the address is known.
const NeverReached = "unknown"

// ViewOf returns the view of a broker without its Report and without rates.
func ViewOf(s *manage.Status) View {
	v := View{ID: s.ID, Name: s.Broker}
	for i := range s.Bridges {
		b := &s.Bridges[i]
		if b.State == manage.Discovering {
			continue
		}
		peer := cmp.Or(b.Peer, b.LastPeer)
		v.Ends = append(v.Ends, End{Peer: cmp.Or(peer, b.URI), PeerID: b.PeerID,
			Kind: kindOf(peer, b.Hopwire || b.LastHopwire), Connector: b.Name, Accepted: b.Accepted,
			Duplex: b.Duplex || b.Accepted, State: b.State, Error: b.Error, Sent: b.Forwarded,
			Received: b.Received, Out: flowOf(b)})
	}
	for _, x := range s.Incoming {
		state := bridge.Running
		if x.Away {
			state = bridge.Gone
		}
		v.Ends = append(v.Ends, End{Peer: x.Peer, PeerID: x.PeerID, Kind: kindOf(x.Peer, x.Hopwire),
			Accepted: true, State: state.String(), Received: x.Received})
	}
	return v
}

func kindOf(name string, hopwire bool) string {
	switch {
	case name == "":
		return NeverReached
	case hopwire:
		return "hopwire"
	}
	return "activemq"
}

// IsStoppedAndIdle reports whether a bridge was stopped on purpose, and no message waits for it.
func IsStoppedAndIdle(b *manage.Bridge) bool {
	return b.State == bridge.Stopped.String() && b.Backlog == 0 &&
		!slices.ContainsFunc(b.Reasons, gaveUp)
}

func flowOf(b *manage.Bridge) Flow {
	f := Flow{Backlog: b.Backlog, LagMs: b.LagMs}
	refused := slices.IndexFunc(b.Demands, func(d manage.Demand) bool { return d.Reason != "" })
	switch {
	case IsStoppedAndIdle(b):
	case b.State == bridge.Degraded.String():
		f.Blocked, f.BlockedText = string(message.DemandUnseen), b.Unseen
	case b.State != bridge.Running.String():
		f.Blocked, f.BlockedText = string(message.BridgeDown), b.Error
	case b.SilentMs > 0:
		silent := (time.Duration(b.SilentMs) * time.Millisecond).Round(time.Second)
		f.Blocked, f.BlockedText = string(message.RemoteSilent), "the peer has confirmed no message for "+
			silent.String()+"; it is out of space, paused or unreachable"
	case len(b.Parked) > 0:
		p := b.Parked[0]
		f.Blocked, f.BlockedText = p.Reason, p.Destination+": "+p.Text
	case refused >= 0:
		d := b.Demands[refused]
		f.Blocked, f.BlockedText = d.Reason, d.Destination+": "+d.Error
	}
	return f
}

// JoinViews makes the map of the broker that has the first view. A bridge is taken from the end
// that has the connector, and the return direction of a duplex bridge from the other end.
func JoinViews(views []View) Map {
	j := joiner{brokers: map[string]MapBroker{}, names: uniqueNames(views), back: map[[3]string]Flow{}}
	for i, v := range views {
		name := j.name(v.ID, v.Name)
		if r := v.Report; r != nil && r.Attention == nil { // a peer's report may lack any field
			v.Report = new(*r)
			v.Report.Attention = &Attention{}
		}
		j.brokers[name] = MapBroker{Name: name, Kind: "hopwire", Asked: true, Local: i == 0,
			Report: v.Report}
		for _, e := range v.Ends {
			if e.Accepted && e.Duplex {
				j.back[[3]string{j.name(e.PeerID, e.Peer), name, e.Connector}] = e.Out
			}
		}
	}
	for _, v := range views {
		for i := range v.Ends {
			j.add(j.name(v.ID, v.Name), &v.Ends[i])
		}
	}
	return sorted(j.brokers, j.bridges)
}

// uniqueNames returns, by id, longer names for the brokers that share their name with another.
func uniqueNames(views []View) map[string]string {
	ids, names := map[string]string{}, map[string]string{}
	for _, v := range views {
		if first, taken := ids[v.Name]; !taken {
			ids[v.Name] = v.ID
		} else if first != v.ID {
			names[v.ID] = v.Name + " (" + v.ID + ")"
		}
	}
	return names
}

type joiner struct {
	brokers map[string]MapBroker
	bridges []MapBridge
	names   map[string]string
	back    map[[3]string]Flow // by From, To and Connector
}

func (j *joiner) name(id, name string) string { return cmp.Or(j.names[id], name) }

func (j *joiner) add(at string, e *End) {
	peer := j.name(e.PeerID, e.Peer)
	x := MapBridge{From: at, To: peer, Connector: e.Connector, Duplex: e.Duplex, State: e.State,
		Error: e.Error, Forwarded: e.Sent, Returned: e.Received, Out: e.Out,
		Back: Flow{PerSecond: e.InPerSecond}}
	switch back, known := j.back[[3]string{at, peer, e.Connector}]; {
	case e.Accepted && j.brokers[peer].Asked:
		return
	case e.Accepted:
		x.From, x.To, x.Forwarded, x.Returned, x.Out, x.Back = peer, at, e.Received, e.Sent, x.Back, x.Out
	case known:
		x.Back = back
	}
	if b, seen := j.brokers[peer]; !seen || b.Kind == NeverReached {
		kind := e.Kind
		if kind != "hopwire" && kind != "activemq" {
			kind = NeverReached
		}
		j.brokers[peer] = MapBroker{Name: peer, Kind: kind}
	}
	j.bridges = append(j.bridges, x)
}

func sorted(brokers map[string]MapBroker, bridges []MapBridge) Map {
	slices.SortStableFunc(bridges, func(x, y MapBridge) int {
		return cmp.Or(cmp.Compare(x.From, y.From), cmp.Compare(x.To, y.To))
	})
	return Map{Bridges: bridges, Brokers: slices.SortedFunc(maps.Values(brokers),
		func(x, y MapBroker) int { return cmp.Compare(x.Name, y.Name) })}
}

// MergeMaps joins the maps that several brokers have made. What is known about a broker and its
// bridges is taken from its own map, or else from the first that has its report.
func MergeMaps(all []*Map) Map {
	rank := func(b MapBroker) int {
		return slices.Index([]bool{b.Local, b.Asked, b.Kind != NeverReached, true}, true)
	}
	brokers, source := map[string]MapBroker{}, map[string]*Map{}
	for _, m := range all {
		for _, b := range m.Brokers {
			if old, seen := brokers[b.Name]; !seen || rank(b) < rank(old) {
				brokers[b.Name], source[b.Name] = b, m
			}
		}
	}
	var bridges []MapBridge
	var unanswered []Unanswered
	for _, m := range all {
		for _, x := range m.Bridges {
			if asked := brokers[x.From].Asked; asked && source[x.From] == m || !asked && source[x.To] == m {
				bridges = append(bridges, x)
			}
		}
		for _, u := range m.Unanswered {
			if !brokers[u.Broker].Asked && source[u.Broker] == m {
				unanswered = append(unanswered, u)
			}
		}
	}
	merged := sorted(brokers, bridges)
	merged.Unanswered = unanswered
	return merged
}
