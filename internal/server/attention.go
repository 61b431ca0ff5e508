package server

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/clip"
	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/survey"
)

// The search for the causes of findings on other brokers is one survey for each destination. At
// most maxLocated are made, and none begins after locateTime. The search also ends when the time
// for the peers' answers is up, but it has at least minLocateTime.
const (
	maxLocated    = 10
	locateTime    = time.Second
	minLocateTime = 200 * time.Millisecond
)

// detail says how much a list of findings has.
type detail struct {
	destinations int  // the most that it describes
	log          bool // it names users and hosts, as the log does
}

var (
	forOperator = detail{destinations: operate.MaxFindings, log: true}
	// A peer gets only a few findings, but those count the others that wait for the same thing.
	forPeers = detail{destinations: operate.MaxFindings}
)

// Attention implements operate.Network. Callers may share the result, and must not modify it.
func (mg *management) Attention(ctx context.Context, q operate.AttentionQuery,
) (*operate.NetworkAttention, error) {
	if !q.Local && q.Fresh {
		return mg.networkAttention(ctx, mg.surveyMap)
	}
	if !q.Local {
		return mg.attention.get(ctx, mg.b, func(ctx context.Context) (*operate.NetworkAttention, error) {
			return mg.networkAttention(ctx, mg.Map)
		})
	}
	wanted := forOperator
	if q.OnlyCounts {
		wanted = detail{}
	}
	own, err := mg.ownAttention(ctx, wanted)
	if err != nil {
		return nil, err
	}
	local := &operate.NetworkAttention{Attention: *own, Brokers: []string{mg.b.config.Name}}
	local.MergeCauses(true)
	return local, nil
}

func (mg *management) networkAttention(ctx context.Context,
	getMap func(context.Context) (*operate.Map, error),
) (*operate.NetworkAttention, error) {
	deadline := time.Now().Add(cmp.Or(operate.PeerTimeout(ctx), survey.Timeout))
	m, err := getMap(ctx)
	if err != nil {
		return nil, err
	}
	own, err := mg.ownAttention(ctx, forOperator)
	if err != nil {
		return nil, err
	}
	all := operate.AttentionOf(m, own)
	weighNewStores(&all.Attention, m)
	// Outside a mesh, queues of one name on different brokers may have nothing to do with each other.
	severity := manage.Notice
	if mg.b.core.Roaming() { // it never changes, so it may be read outside the loop
		severity = manage.Warning
	}
	all.Add(operate.PartlyPaused(m, severity)...)
	all.Cut(operate.MaxFindings)
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(deadline), minLocateTime))
	defer cancel()
	l := &locator{mg: mg, began: time.Now(), found: map[string]*operate.Location{}}
	l.refineCauses(ctx, all.Findings)
	for _, topic := range operate.TopicsWithoutRule(m) {
		if f, isMissing := operate.MissingRule(topic, l.locate(ctx, topic).Cause); isMissing {
			all.Add(f)
		}
	}
	for _, topic := range operate.SuspectTopics(m) {
		if c := l.locate(ctx, topic).Withheld; c != nil {
			all.Add(operate.WithheldTopic(topic, c))
		}
	}
	all.Cut(operate.MaxFindings)
	all.MergeCauses(false)
	return all, nil
}

// locator asks the network about some destinations, as hopwire explain does, and about each once.
type locator struct {
	mg    *management
	began time.Time
	found map[string]*operate.Location
}

// locate returns an empty result if the survey fails, or if the limits allow no further one.
func (l *locator) locate(ctx context.Context, destination string) *operate.Location {
	hasTime := len(l.found) == 0 || time.Since(l.began) < locateTime
	if _, asked := l.found[destination]; !asked && hasTime && len(l.found) < maxLocated {
		l.found[destination], _ = l.mg.Locate(ctx, destination, "")
	}
	return cmp.Or(l.found[destination], &operate.Location{})
}

// refineCauses finds out why the worst destinations have no consumer. A finding that it does not
// get to keeps its broker's own description.
func (l *locator) refineCauses(ctx context.Context, findings []operate.Finding) {
	for i := range findings {
		f := &findings[i]
		hidesUnconsumed := f.Backlog != nil && f.Backlog.Reason == string(message.NoConsumer)
		if !f.Unconsumed && !hidesUnconsumed {
			continue
		}
		switch cause := l.locate(ctx, f.Subject).Backlog; {
		case cause == nil:
		case cause.Broker == f.Broker && hidesUnconsumed:
			f.Backlog = cause
		case cause.Broker == f.Broker:
			f.SetCause(cause)
		case f.WaitsFor.For == "" && cause.WaitsFor.Broker != "":
			// The same fault keeps the consumers from this broker.
			f.WaitsFor = operate.Wait{For: operate.ForDestination, Broker: cause.Broker, Subject: f.Subject}
		}
	}
}

// ownAttention returns this broker's findings.
func (mg *management) ownAttention(ctx context.Context, wanted detail) (*operate.Attention, error) {
	var holdings []inspect.Holding
	o, err := mg.overview(ctx, func(u *inspect.Usage) { holdings = u.Holdings })
	if err != nil {
		return nil, err
	}
	var orphans []bridge.Orphan
	var peers []manage.KnownPeer
	var newStores []operate.Finding
	var said farewells
	var oneWay []manage.ExplanationOfWay
	found, err := askLoop(ctx, mg.b, func(done func(*inspect.Attention, error)) {
		orphans = mg.b.bridgeManager.Orphans()
		peers = mg.awayKnownPeers()
		newStores = mg.newStoreFindings()
		said = maps.Clone(mg.farewells)
		mg.b.core.Attention(wanted.destinations, func(a *inspect.Attention) {
			isReply := func(f inspect.Failing) bool { return f.Reason == message.TempGone }
			if slices.ContainsFunc(a.Failing, isReply) {
				oneWay = mg.explainOneWay(mg.b.core.Incoming())
			}
			done(a, nil)
		})
	})
	if err != nil {
		return nil, err
	}
	out := operate.FromCounts(found)
	for i := range found.Worst {
		f := &found.Worst[i]
		markOrphan(f, orphans)
		described, err := readLoop(ctx, mg.b, func() operate.Finding { return mg.describeFinding(f) })
		if err != nil {
			return nil, err
		}
		out.Findings = append(out.Findings, described)
	}
	ofState := operate.FindingsOf(&o.Status)
	addAwayTimes(ofState, peers)
	view := operate.FailureView{Broker: mg.b.config.Name, Details: wanted.log, OneWay: oneWay,
		Reloads: mg.b.followsFile() || mg.b.identities.ldap != nil}
	ofFailures := view.Findings(found.Failing, ofState)
	adviseOnReleasedDoubts(ofFailures)
	out.Add(ofState...)
	out.Add(mg.stoppedMeshFindings(&o.Status)...)
	out.Add(mg.absentPeerFindings(peers)...)
	out.Add(newStores...)
	out.Add(mg.b.lapseFindings()...)
	out.Add(mg.surroundingFindings(ofState, ofFailures)...)
	out.Add(mg.limits.Leaks(mg.b.config.Name, holdings, time.Now())...)
	out.Add(ofFailures...)
	said.addTo(out.Findings)
	out.Cut(operate.MaxFindings)
	return &out, nil
}

// describeFinding runs on the loop.
func (mg *management) describeFinding(f *inspect.Finding) operate.Finding {
	var ways []manage.ExplanationOfWay
	if f.IsUnconsumed() || (f.Backlog != nil && f.Backlog.IsUnconsumed()) {
		ways = mg.faultyWays(f.Name)
	}
	clients := operate.FromClients("", mg.b.core.ConsumersOf(f.Name, maxLocatedConsumers))
	described := operate.FromFinding(mg.b.config.Name, f, ways, clients.Consumers)
	if f.Row.Reason == message.InDoubt && f.Row.Peer != "" {
		described.Fix = strings.Replace(described.Fix, "PEER", advice.Argument(f.Row.Peer), 1)
	}
	return described
}

// adviseOnReleasedDoubts corrects the fix for messages that are no longer in doubt. The fix of
// their reason code would advise retiring a peer that has just been retired.
func adviseOnReleasedDoubts(ofFailures []operate.Finding) {
	for i := range ofFailures {
		if f := &ofFailures[i]; f.Reason == string(message.InDoubt) {
			f.Fix = "check whether the peer has delivered them too; they have the redelivered flag"
		}
	}
}

// markOrphan corrects the finding of a network durable subscription that no bridge will forward.
func markOrphan(f *inspect.Finding, orphans []bridge.Orphan) {
	for i := range orphans {
		if o := &orphans[i]; o.ClientID == f.Durable.ClientID && o.Name == f.Durable.Name {
			f.Row.Reason = message.Orphaned
			f.Row.Remark = o.Why
			clientID, name := advice.Argument(o.ClientID), advice.Argument(o.Name)
			adopt := "hopwire adopt-durable " + clientID + " " + name
			command := adopt
			f.Row.Remedy = "run " + command + " to forward its messages"
			if o.PeerIsRemoved { // no bridge leads to that peer any more
				command = "hopwire remove-durable " + clientID + " " + name
				f.Row.Remedy = "if its subscribers are gone, run " + command + ", which deletes its" +
					" messages; otherwise run " + adopt + " --peer BROKER with their broker's name"
			}
			f.Row.Commands = []string{command}
		}
	}
}

// faultyWays returns the bridges that would carry a destination, but for a fault. Whether their
// lists and directions are at fault depends on where the consumers are, which one broker does not
// know. It runs on the loop.
func (mg *management) faultyWays(name message.Destination) []manage.ExplanationOfWay {
	isFault := func(r message.Reason) bool {
		return !slices.Contains([]message.Reason{"", message.NoDemand, message.NotIncluded,
			message.Excluded, message.SelfConnect, message.SamePeer}, r)
	}
	if !slices.ContainsFunc(distinctReasons(mg.explainers(), name), isFault) {
		return nil // on a hub, describing each bridge takes long
	}
	ways, _ := mg.explainBridges(name)
	return slices.DeleteFunc(ways,
		func(w manage.ExplanationOfWay) bool { return !isFault(message.Reason(w.Reason)) })
}

// sharedAttention returns the findings for a map.
func (mg *management) sharedAttention(ctx context.Context) (*operate.Attention, error) {
	return mg.findings.get(ctx, mg.b, func(ctx context.Context) (*operate.Attention, error) {
		a, err := mg.ownAttention(ctx, forPeers)
		if err == nil {
			a.Cut(operate.MaxSharedFindings)
			for i := range a.Findings {
				f := &a.Findings[i]
				f.Text = clip.Bytes(f.Text, maxSharedText)
				f.Summary = clip.Bytes(f.Summary, maxSharedText)
				f.Why = clip.Bytes(f.Why, maxSharedText)
				f.Subscription = clip.Bytes(f.Subscription, maxSharedText)
				f.Fix = clip.Bytes(f.Fix, maxSharedText)
			}
		}
		return a, err
	})
}
