package server

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/clip"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/survey"
	"hopwire/internal/server/policyview"
)

// Limits of the lists in a broker's report.
const (
	maxBusiest           = 5
	maxProblems          = 20
	maxLocatedConsumers  = 50
	maxConsumersOfOthers = 1000
	maxSharedRows        = 100
	maxSharedSelector    = 1000 // bytes
	maxSharedText        = 1000 // bytes of a finding's text, and of its fix
)

// Report implements survey.Host.
func (h surveyHost) Report(ctx context.Context, q survey.Question) (survey.Report, error) {
	switch q.Kind {
	case survey.Map:
		return h.reportForMap(ctx)
	case survey.Locate:
		return h.reportLocation(ctx, q)
	case survey.Roster:
		return h.reportSelf(ctx)
	default:
		return h.reportSteps(ctx, q.TraceQuery)
	}
}

// lostPeers returns the Hopwire peers of the bridges that are down. It runs on the loop.
func (mg *management) lostPeers() (peers []survey.Peer) {
	for _, h := range mg.b.bridgeManager.Lost() {
		if h.LastPeerHopwire && mg.b.core.KnownPeer(h.LastPeer).State != network.PeerRetired {
			peers = append(peers, mg.lostPeer(h.LastPeer, h.LastPeerName, h.LastDuplex))
		}
	}
	for _, s := range mg.b.absentSpokes() {
		if s.Hopwire && mg.b.isOfMesh(s.Connector) {
			peers = append(peers, mg.lostPeer(s.ID, s.Name, true))
		}
	}
	for _, x := range mg.b.core.Incoming() {
		if x.Away && x.Peer.Hopwire {
			peers = append(peers, mg.lostPeer(x.Peer.ID, x.Peer.Name, true))
		}
	}
	return peers
}

func (mg *management) lostPeer(id message.BrokerID, name string, feeds bool) survey.Peer {
	return survey.Peer{ID: id, Name: name, FeedDown: feeds,
		NotAsked: "its bridge with " + mg.b.config.Name + " is down"}
}

// missingPeers is lostPeers with those that have stopped their bridge, because they may have the
// messages that an operator looks for. hopwire drain connects as a peer, but has no messages of its
// own. It runs on the loop.
func (mg *management) missingPeers() []survey.Peer {
	peers := mg.lostPeers()
	for _, s := range mg.b.recentSpokes() {
		if s.Hopwire {
			peers = append(peers, mg.lostPeer(s.ID, s.Name, true))
		}
	}
	return slices.DeleteFunc(peers,
		func(p survey.Peer) bool { return strings.HasPrefix(string(p.ID), network.DrainPrefix) })
}

// reportForMap adds the findings and the paused queues to a recent view. They are shared for less
// long, because an operator asks for them right after a change.
func (mg *management) reportForMap(ctx context.Context) (survey.Report, error) {
	r, err := mg.views.get(ctx, mg.b, mg.reportView)
	if err != nil {
		return r, err
	}
	r.View = new(*r.View) // other callers have the same
	r.View.Report = new(*r.View.Report)
	r.View.Report.Paused, err = readLoop(ctx, mg.b, func() *operate.PausedQueues {
		all, _ := mg.b.core.Gauges()
		return pausedOf(all)
	})
	if err != nil {
		return r, err
	}
	r.View.Report.Attention, err = mg.sharedAttention(ctx)
	return r, err
}

// reportView takes a second view after a moment if it has none to measure the rates against.
func (mg *management) reportView(ctx context.Context) (survey.Report, error) {
	for {
		r, err := mg.view(ctx)
		if err != nil || mg.rates.measure(r.View.Ends, time.Now()) {
			return r, err
		}
		if err := rungroup.Sleep(ctx, minRateWindow); err != nil {
			return r, err
		}
	}
}

func (mg *management) view(ctx context.Context) (survey.Report, error) {
	var r survey.Report
	var busiest []message.Destination
	var topics []inspect.TopicUse
	var virtualTopics []string
	o, err := mg.overview(ctx, func(*inspect.Usage) {
		all, _ := mg.b.core.Gauges()
		r.Peers, busiest = mg.lostPeers(), busiestOf(all)
		topics = mg.b.core.TopicUses()
		virtualTopics = mg.b.core.VirtualTopics()
	})
	if err != nil {
		return survey.Report{}, err
	}
	queues, err := mg.describe(ctx, busiest)
	if err != nil {
		return survey.Report{}, err
	}
	s := &o.Status
	r.View = new(operate.ViewOf(s))
	r.View.Report = &operate.MapReport{Version: s.Version, Connections: s.Connections,
		Counts: o.Counts, Totals: s.Totals, Problems: firstOf(o.Health.Problems, maxProblems),
		Console: mg.b.consoleURL(), Deployment: s.Deployment, Machines: o.Machines,
		Volatile: !s.Persistent,
		VirtualTopics: slices.DeleteFunc(virtualTopics,
			func(name string) bool { return len(name) > maxSharedText }),
		Topics: slices.DeleteFunc(topics,
			func(u inspect.TopicUse) bool { return len(u.Name) > maxSharedText })}
	for i := range queues {
		q := &queues[i]
		r.View.Report.Busiest = append(r.View.Report.Busiest,
			operate.MapQueue{Name: q.Name, Size: q.Size, Consumers: q.Consumers, Waits: q.Waits,
				Attention: q.Attention})
	}
	return r, nil
}

func pausedOf(all iter.Seq[inspect.Gauges]) *operate.PausedQueues {
	paused := &operate.PausedQueues{}
	for g := range all {
		switch {
		case !g.Paused():
		case len(paused.Names) == operate.MaxPaused || len(g.Name().Name) > maxSharedText:
			paused.More = true
		default:
			paused.Names = append(paused.Names, g.Name().String())
		}
	}
	return paused
}

func firstOf[S ~[]E, E any](list S, n int) S { return list[:min(len(list), n)] }

// busiestOf returns the largest queues, and then those that have had the most messages.
func busiestOf(all iter.Seq[inspect.Gauges]) (names []message.Destination) {
	top := make([]inspect.Gauges, 0, maxBusiest+1)
	for g := range all {
		size, enqueued := g.Size(), g.Counts().Enqueued
		if g.Name().Kind != message.Queue || size+enqueued == 0 {
			continue
		}
		i := len(top)
		for i > 0 && cmp.Or(size-top[i-1].Size(), enqueued-top[i-1].Counts().Enqueued) > 0 {
			i--
		}
		if i < maxBusiest {
			top = firstOf(slices.Insert(top, i, g), maxBusiest)
		}
	}
	for i := range top {
		names = append(names, top[i].Name())
	}
	return names
}

func (mg *management) reportLocation(ctx context.Context,
	q survey.Question) (survey.Report, error) {
	name, err := parseSingleName(q.Destination)
	if err != nil {
		return survey.Report{}, err
	}
	if q.OnlyCount {
		return readLoop(ctx, mg.b, func() survey.Report { return mg.reportCount(name) })
	}
	x, found, err := mg.explain(ctx, name, q.MessageID)
	if err != nil {
		return survey.Report{}, err
	}
	if q.Hops > 0 {
		shorten(x)
	}
	d := &x.Destination
	l := &survey.Location{Absent: !found, Size: d.Size,
		Producers: d.Producers, ConsumerCount: d.Consumers, Explanation: x,
		NoAdvisories: !mg.b.config.AdvisorySupport}
	return readLoop(ctx, mg.b, func() survey.Report {
		l.Consumers = operate.FromClients("", mg.b.core.ConsumersOf(name, maxLocatedConsumers)).Consumers
		for i := range l.Consumers {
			l.Consumers[i].Selector = cutSelector(l.Consumers[i].Selector)
		}
		if name.Kind == message.Topic {
			l.Topic = new(mg.b.core.UseOfTopic(name))
		}
		if q.MessageID == "" {
			l.Treatment = policyview.Treatment(mg.b.config, new(mg.b.core.RulesOf(name)), name)
		}
		l.ConsumerCount, l.Others = max(l.ConsumerCount, len(l.Consumers)), mg.consumersOfOthers(name)
		return survey.Report{Location: l, Peers: mg.missingPeers()}
	})
}

// reportCount runs on the loop.
func (mg *management) reportCount(name message.Destination) survey.Report {
	e := inspect.Explanation{Status: inspect.DestinationStatus{Name: name}}
	listed := mg.b.core.StatusAbout(name, "", "").Destinations
	if len(listed) > 0 {
		e.Status = listed[0]
	}
	l := &survey.Location{Absent: len(listed) == 0, Others: mg.consumersOfOthers(name),
		Size: e.Status.Size, Producers: e.Status.Producers,
		ConsumerCount: e.Status.Consumers, Explanation: manage.FromExplanation(mg.b.config.Name, &e)}
	return survey.Report{Location: l, Peers: mg.missingPeers()}
}

// shorten cuts the lists of an explanation for a peer.
func shorten(x *manage.Explanation) {
	x.Rows, x.Refused = firstOf(x.Rows, maxSharedRows), firstOf(x.Refused, maxSharedRows)
	x.Departures = firstOf(x.Departures, maxSharedRows)
	for i := range x.Rows {
		x.Rows[i].Selector = cutSelector(x.Rows[i].Selector)
	}
}

func cutSelector(text string) string { return clip.Bytes(text, maxSharedSelector) }

// consumersOfOthers returns the consumers on the brokers that answer no surveys, by broker. It runs
// on the loop.
func (mg *management) consumersOfOthers(name message.Destination) (others []survey.Other) {
	index := map[message.BrokerID]int{}
	for _, c := range mg.b.bridgeManager.UnsurveyedConsumers(name, maxConsumersOfOthers) {
		i, known := index[c.Broker]
		if !known {
			i, index[c.Broker] = len(others), len(others)
			others = append(others, survey.Other{ID: c.Broker,
				Broker: cmp.Or(mg.b.core.BrokerName(c.Broker), string(c.Broker))})
		}
		o := &others[i]
		if o.ConsumerCount++; o.ConsumerCount <= maxLocatedConsumers {
			o.Consumers = append(o.Consumers, operate.Consumer{ID: c.ID.String(),
				Destination: c.Destination.String(), Selector: cutSelector(c.Selector)})
		}
	}
	return others
}

func (mg *management) reportSteps(ctx context.Context,
	q operate.TraceQuery) (survey.Report, error) {
	return readLoop(ctx, mg.b, func() survey.Report {
		found, more := mg.b.core.Traced(q.MessageID, q.CorrelationID)
		steps := &survey.Steps{OneIn: mg.b.core.Tracing(), More: more}
		for i := range found {
			s := &found[i]
			steps.Steps = append(steps.Steps, survey.Step{Hops: s.Hops,
				TimeMs: s.TimeMs, MessageID: s.MessageID, Step: string(s.Kind),
				Destination: s.Dest.String(), Party: s.Party, Reason: string(s.Reason), Detail: s.Detail})
		}
		return survey.Report{Steps: steps, Peers: mg.lostPeers()}
	})
}
