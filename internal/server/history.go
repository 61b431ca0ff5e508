package server

import (
	"cmp"
	"context"
	"path/filepath"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/config"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/history"
	"hopwire/internal/manage/operate"
)

// recording is a broker's history with its goroutine. It is nil with Options.NoHistory.
type recording struct {
	*history.Recorder
	group *rungroup.Group
	ended chan struct{} // nil until it has started
	// copied is closed when the broker has stopped copying the history of the previous master.
	copied <-chan struct{}
}

// historyFile returns the path of a broker's history, or "" if it has no store. A store's directory
// has one master at a time, and a slave on a shared disk finds the history there.
func historyFile(p *config.Persistence) string {
	switch {
	case p.Memory:
		return ""
	case p.OnDisk():
		return absolute(filepath.Join(p.Directory, history.FileName))
	}
	return absolute(filepath.Join(filepath.Dir(p.Directory), history.FileName)) // dataDirectory/NAME
}

// newRecording begins the timeline of a broker that has opened its store.
func (b *Broker) newRecording(slave *slave, copied <-chan struct{}) *recording {
	if b.options.NoHistory {
		return nil
	}
	r := &recording{Recorder: history.New(historyFile(&b.config.Persistence), b.log),
		group: rungroup.New(context.Background()), copied: copied}
	// The next master continues this history, in which "this broker" would mean the wrong member.
	r.Member, r.PreviousMaster = slave.takeover()
	incident := operate.Incident{Kind: operate.BrokerStarted, Text: "version " + Version}
	switch {
	case slave.sawMaster && r.Member != "":
		incident = operate.Incident{Kind: operate.Failover, Text: r.Member + " became the master"}
	case slave.sawMaster:
		incident = operate.Incident{Kind: operate.Failover, Text: "this broker became the master"}
	case r.Member != "":
		incident.Text += ", with " + r.Member + " as the master"
	}
	r.note(incident)
	return r
}

// note adds an incident that happens now.
func (r *recording) note(x operate.Incident) {
	if r != nil {
		x.TimeMs = time.Now().UnixMilli()
		r.Note(x)
	}
}

func (r *recording) start(source history.Source) {
	if r == nil {
		return
	}
	r.ended = make(chan struct{})
	r.group.Go("history", func(ctx context.Context) error {
		defer close(r.ended)
		<-r.copied
		r.Run(ctx, source)
		return nil
	})
}

// stop records the broker's stop, and returns at once.
func (r *recording) stop(why string) {
	if r != nil {
		if r.Member != "" {
			why = r.Member + ": " + why
		}
		r.NoteStop(why)
		r.group.Stop()
	}
}

// wait waits for the last write. A disk that hangs must not keep the broker from stopping.
func (r *recording) wait() {
	if r != nil && r.ended != nil {
		select {
		case <-r.ended:
		case <-time.After(phaseTimeout):
		}
	}
}

// historySource returns the function by which the history reads the broker. Each slice is one event
// of the loop, and is processed outside it.
func (b *Broker) historySource() history.Source {
	var readings []inspect.Reading // reused; the history ends after a call that has failed
	return func(ctx context.Context, each func([]inspect.Reading)) (*history.Figures, error) {
		var walk *inspect.Walk
		var bridges []bridge.Summary
		var figures *history.Figures
		slice := func() {
			if walk == nil {
				bridges = b.bridgeSummaries()
				walk = b.core.Walk(history.ExitsOf(bridges))
			}
			var more bool
			if readings, more = walk.Next(readings[:0]); !more {
				figures = history.FiguresOf(walk, bridges)
			}
		}
		for figures == nil {
			if !b.loop.Call(ctx, slice) {
				return nil, b.errStopped()
			}
			each(readings)
		}
		return figures, nil
	}
}

// bridgeSummaries includes the spokes that have stopped, because messages may wait for them.
func (b *Broker) bridgeSummaries() []bridge.Summary {
	all := b.bridgeManager.Summaries()
	for _, s := range b.absentBridges() {
		all = append(all, bridge.Summary{Name: s.Name, State: s.State, History: s.History})
	}
	return all
}

// History implements operate.Queries.
func (b *Broker) History(ctx context.Context, q operate.HistoryQuery) (*operate.History, error) {
	query, err := parseHistoryQuery(q, b.config.Name, &b.options)
	if err != nil {
		return nil, err
	}
	h, known, err := b.history.Query(ctx, query)
	if err != nil {
		return nil, err
	}
	h.Broker = b.config.Name
	if known && !h.Partial {
		return h, nil
	}
	exists, err := readLoop(ctx, b, func() bool {
		for _, s := range b.bridgeSummaries() {
			if q.Bridge != "" && cmp.Or(s.LastPeerName, s.Name) == q.Bridge {
				return true
			}
		}
		return len(b.core.Details([]message.Destination{query.Destination})) > 0
	})
	switch {
	case err != nil:
		return nil, err
	case exists:
		b.history.Watch(query)
		return h, nil
	case known:
		return h, nil
	case q.Bridge != "":
		return nil, message.Errorf(message.NotFound, "broker %s has had no bridge to %.200s; give the"+
			" peer's broker name", b.config.Name, q.Bridge)
	}
	return nil, b.errAbsent(query.Destination, "")
}

// SlaveHistory implements control.SlaveHistory. Only a member of a group has a file to itself.
func (x *slave) SlaveHistory(ctx context.Context, q operate.HistoryQuery,
) (*operate.History, error) {
	if !x.setup.Replicated() {
		_, err := x.Operations()
		return nil, err
	}
	query, err := parseHistoryQuery(q, x.setup.Name(), &x.setup.options)
	if err != nil {
		return nil, err
	}
	return history.Read(ctx, historyFile(&x.setup.config.Broker().Persistence), x.setup.Name(), query)
}

func parseHistoryQuery(q operate.HistoryQuery, name string, o *Options,
) (out history.Query, err error) {
	out = history.Query{Bridge: q.Bridge, RangeMs: q.RangeMs, MaxSamples: q.MaxSamples,
		Now: time.Now()}
	switch {
	case o.NoHistory:
		err = message.Errorf(message.IllegalState, "broker %s keeps no history; start it without"+
			" --no-history", name)
	case q.Destination != "" && q.Bridge != "":
		err = message.Errorf(message.IllegalState, "name a destination or a bridge, not both")
	case q.RangeMs < 0 || q.MaxSamples < 0:
		err = message.Errorf(message.IllegalState, "the range and the samples must not be negative")
	case q.Destination != "":
		out.Destination, err = parseSingleName(q.Destination)
	}
	return out, err
}
