package server

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/session"
	"hopwire/internal/store/disk/integrity"
)

// Bridges returns the state of the bridges.
func (mg *management) Bridges() []manage.Bridge {
	ctx, cancel := context.WithTimeout(context.Background(), phaseTimeout)
	defer cancel()
	var out []manage.Bridge
	if !mg.b.loop.Call(ctx, func() { out = mg.bridges() }) {
		return nil // the loop may still write to out
	}
	return out
}

// bridges runs on the loop.
func (mg *management) bridges() []manage.Bridge { return mg.listBridges(mg.b.core.Backlogs) }

// listBridges is bridges with the given count of backlogs, which has to read every destination.
func (mg *management) listBridges(count func([]peering.Exit) []peering.Backlog) []manage.Bridge {
	var rows []manage.Bridge
	var exits []peering.Exit
	add := func(s bridge.Status, static []message.Destination) {
		row := manage.FromBridge(s, mg.b.loop.Mono())
		row.RetiredPeer = mg.retiredPeerOf(&s)
		row.PeerIsAway = mg.b.core.KnownPeer(s.LastPeer).State == network.PeerAway
		rows = append(rows, row)
		exits = append(exits, peering.Exit{ClientID: s.LocalClientID, Peer: s.LastPeer,
			Connector: s.Name, Static: static,
			Down: s.State != bridge.Running && s.State != bridge.Degraded})
	}
	for _, c := range mg.b.visibleBridges() {
		add(c.Status(), c.options.StaticallyIncluded)
	}
	outbound := len(rows)
	for _, a := range mg.b.bridgeManager.Accepted() {
		add(a.Status(), nil)
	}
	for _, a := range mg.b.bridgeManager.Away() {
		add(a.Status(), nil)
	}
	listed := len(rows)
	for _, s := range mg.b.absentBridges() {
		add(s, nil)
	}
	for i, x := range count(exits) {
		rows[i].Backlog, rows[i].LagMs = x.Count, x.Lag.Milliseconds()
	}
	return slices.Concat(mg.b.discoveryRows(), rows[:outbound], unsupportedBridges(mg.b.config),
		rows[outbound:listed], slices.DeleteFunc(rows[listed:], mg.b.mayStayAway))
}

// Status returns a snapshot of the broker. Each of its steps reads all destinations, so the loop
// serves clients between them.
func (mg *management) Status(ctx context.Context) (*manage.Status, error) {
	core, err := askLoop(ctx, mg.b, func(done func(inspect.Status, error)) {
		mg.b.core.StatusInSlices(func(core inspect.Status) { done(core, nil) })
	})
	if err != nil {
		return nil, err
	}
	var usage inspect.Usage
	var f session.FrameStats
	var bridges []manage.Bridge
	var orphans []bridge.Orphan
	steps := []func(){
		func() {
			f = mg.b.hub.FrameStats()
			bridges = mg.bridges()
			orphans = mg.b.bridgeManager.Orphans()
		},
		func() { usage = mg.b.core.Usage() },
	}
	at := func(i int) *inspect.DestinationStatus { return &core.Destinations[i] }
	x, bridgeReasons := &waitExplainer{Broker: mg.b}, map[int][]message.Reason{}
	for part := range slices.Chunk(unconsumedBySize(len(core.Destinations), at), detailSlice) {
		steps = append(steps, func() { maps.Copy(bridgeReasons, x.reasonsOf(part, at)) })
	}
	if err := runSteps(ctx, mg.b, steps...); err != nil {
		return nil, err
	}
	s := mg.newStatus(core, &usage, f, bridges)
	s.MarkOrphans(orphans)
	for i, waits := range bridgeReasons {
		for _, r := range waits {
			s.Destinations[i].Waits = append(s.Destinations[i].Waits, string(r))
		}
	}
	return s, nil
}

// PartialStatus implements operate.Queries.
func (mg *management) PartialStatus(ctx context.Context, q operate.StatusQuery,
) (*manage.Status, error) {
	var f session.FrameStats
	var bridges []manage.Bridge
	core, err := askLoopBy(ctx, mg.b, mg.b.doOnLoop, func(done func(inspect.Status, error)) {
		f = mg.b.hub.FrameStats()
		if q.Bridges {
			bridges = mg.listBridges(func([]peering.Exit) []peering.Backlog { return nil })
		}
		done(mg.b.core.StatusAbout(operate.ParseListed(q.Destination), q.ClientID, q.Subscription), nil)
	})
	if err != nil {
		return nil, err
	}
	return mg.statusWithoutLimits(core, f, bridges), nil
}

// newStatus joins the snapshots from the loop with the state outside it.
func (mg *management) newStatus(core inspect.Status, usage *inspect.Usage, f session.FrameStats,
	bridges []manage.Bridge) *manage.Status {
	s := mg.statusWithoutLimits(core, f, bridges)
	s.Limits = mg.limits.Judge(mg.readings(usage), time.Now())
	return s
}

func (mg *management) statusWithoutLimits(core inspect.Status, f session.FrameStats,
	bridges []manage.Bridge) *manage.Status {
	s := &manage.Status{Version: Version, PID: pid, Compat: mg.b.compat,
		DataFolder: absolute(mg.b.DataFolder()), Position: mg.b.options.Position,
		Database: databaseOf(mg.b.config), UptimeMs: time.Since(mg.b.started).Milliseconds(),
		Bridges: bridges}
	s.Connectors, s.Group, s.LockedAt = mg.b.Connectors(), mg.b.members(), mg.b.lockedAt
	s.FromBroker(core, mg.serverReasons(f))
	s.LoginErrors, s.ConnectorErrors = mg.b.loginErrors(), mg.b.connectorErrors()
	s.SlowWriteMs = mg.b.timedStore.slowWrite().Milliseconds()
	s.DiskFault = mg.b.diskFault()
	s.Deployment = mg.b.deployment.Current()
	mg.b.keys.Describe(s)
	s.FrameBytes, s.FrameLimitBytes, s.FramesWaiting = f.Bytes, f.LimitBytes, f.Waiting
	return s
}

// lockedAt returns when the lock file of a store's directory was written, or "".
func lockedAt(dir string) string {
	if dir == "" {
		return ""
	}
	info, err := os.Stat(filepath.Join(dir, integrity.LockName))
	if err != nil {
		return ""
	}
	return info.ModTime().UTC().Format(time.RFC3339Nano)
}

// Explain says why the messages of a queue wait.
func (mg *management) Explain(ctx context.Context, queue, id string) (*manage.Explanation, error) {
	name, err := parseName(queue)
	if err != nil {
		return nil, err
	}
	x, found, err := mg.explain(ctx, name, id)
	if err == nil && !found {
		return nil, mg.errAbsent(name, id)
	}
	return x, err
}

func (mg *management) errAbsent(name message.Destination, id string) error {
	what := name.String()
	if id != "" {
		what = "message " + id + " on " + what
	}
	return message.Errorf(message.NotFound, "broker %s has no %s", mg.b.config.Name, what)
}

// storeReadWait is how long an explanation waits for the store, which only adds the age of the
// oldest message.
const storeReadWait = time.Second

// explainInTime calls done once, even if the store does not answer. Only the search for a single
// message cannot do without the store. It runs on the loop.
func (mg *management) explainInTime(name message.Destination, wanted *message.MessageID,
	done func(*inspect.Explanation)) {
	if wanted != nil {
		mg.b.core.Explain(name, wanted, done)
		return
	}
	var timer loop.Timer
	isAnswered := false
	answer := func(e *inspect.Explanation) {
		if !isAnswered {
			isAnswered = true
			loop.Stop(&timer)
			done(e)
		}
	}
	timer = mg.b.loop.After(storeReadWait, func() { mg.b.core.ExplainFromMemory(name, answer) })
	mg.b.core.Explain(name, nil, answer)
}

// explain is Explain, except that it explains the bridges even if the destination or the message is
// not found.
func (mg *management) explain(ctx context.Context, name message.Destination, id string,
) (x *manage.Explanation, found bool, err error) {
	var wanted *message.MessageID
	if id != "" {
		wanted = new(message.ParseMessageID(id))
	}
	var ways []manage.ExplanationOfWay
	var toChange map[string]networkConnector
	var absent string
	e, err := askLoop(ctx, mg.b, func(done func(*inspect.Explanation, error)) {
		absent = mg.absentPeersOf(name)
		ways, toChange = mg.explainBridges(name)
		ways = append(ways, mg.explainOneWay(mg.b.core.Incoming())...)
		mg.explainInTime(name, wanted, func(e *inspect.Explanation) { done(e, nil) })
	})
	if err != nil {
		return nil, false, err
	}
	if found = e != nil && (wanted == nil || e.Found); !found {
		e = &inspect.Explanation{Status: inspect.DestinationStatus{Name: name}}
	}
	x = manage.FromExplanation(mg.b.config.Name, e)
	mg.addApplySteps(ways, toChange)
	x.Ways = ways
	for _, remark := range []string{absent, mg.storeOutage()} {
		if remark != "" {
			x.Remark = strings.TrimSuffix(remark+"; "+x.Remark, "; ")
		}
	}
	return x, found, nil
}

// storeOutage says why the store takes no writes for now, or returns "".
func (mg *management) storeOutage() string {
	if g := mg.b.members(); g != nil {
		return operate.GroupProblem(g)
	}
	if why := mg.b.timedStore.Space().Unavailable; why != "" {
		return fmt.Sprintf("%s is unavailable (%s): %s", manage.StoreNoun(databaseOf(mg.b.config)),
			message.StoreUnavailable, why)
	}
	return ""
}

// serverReasons returns the counters of reason codes that arise outside the core.
func (mg *management) serverReasons(f session.FrameStats) map[message.Reason]int64 {
	refused := int64(0)
	for _, l := range mg.b.allListeners() {
		refused += l.Refused()
	}
	return map[message.Reason]int64{message.FrameMemory: f.Waited, message.FrameSlow: f.Slow,
		message.ConnectionLimit: refused, message.DiscoveryFailed: mg.b.announceFailures.Load(),
		message.NotReloaded: mg.b.reloadFailures.Load()}
}

// unsupportedBridges returns a status row for each network connector that Hopwire does not support.
func unsupportedBridges(c *config.Broker) (out []manage.Bridge) {
	for _, u := range c.Unserved {
		out = append(out, manage.Bridge{Name: cmp.Or(u.Name, u.URI), URI: u.URI,
			State: manage.NotHonoured, Error: fmt.Sprintf("line %d: %s", u.Pos.Line, u.Why)})
	}
	return out
}
