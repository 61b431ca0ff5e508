package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"math/rand/v2"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/operate"
)

// Host is the broker that a Surveyor works for.
type Host interface {
	// Post runs f on the loop. Call also waits for it; if it fails, f may still run.
	Post(f func())
	Call(ctx context.Context, f func()) error
	// Go runs f on a goroutine whose context ends when the broker stops.
	Go(f func(context.Context))

	// Channels returns a new list of the links to Hopwire peers. It is called on the loop.
	Channels() []*network.Channel
	// Reader returns the read check for a user. Both are called on the loop.
	Reader(as *message.Principal) func(message.Destination) bool

	// Report returns the broker's own answer. Its Peers are those whose bridges are down. The caller
	// may modify the Report, but not its parts.
	Report(ctx context.Context, q Question) (Report, error)
}

// Surveyor asks and answers the surveys of one broker.
type Surveyor struct {
	host    Host
	self    Broker
	private bool
	busy    string // the encoded refusal for a question beyond the limits
	// turn lets peers' questions use the loop one at a time.
	turn chan struct{}

	exchange
}

// New returns the Surveyor of a broker. A private broker asks, but neither answers nor passes on
// the questions of others.
func New(host Host, self Broker, private bool) *Surveyor {
	return &Surveyor{host: host, self: self, private: private, turn: make(chan struct{}, 1),
		busy:  encode(&Report{Broker: self, Refused: "it gets too many questions"}),
		links: map[*network.Channel]*link{}, gatherings: map[uint64]*gathering{},
		seen: map[uint64]bool{}}
}

// Self returns the broker that the Surveyor works for.
func (s *Surveyor) Self() Broker { return s.self }

// Ask surveys the network. It returns after Timeout at the latest, once this broker has its own
// report. operate.WithPeerTimeout sets another timeout. Ask must not be called on the loop.
func (s *Surveyor) Ask(ctx context.Context, q Question) (*Result, error) {
	r := &round{Surveyor: s, id: rand.Uint64(), question: q,
		timeout: cmp.Or(operate.PeerTimeout(ctx), Timeout)}
	text, err := r.nextQuestion()
	if err != nil {
		return nil, err
	}
	defer r.end()
	if err := s.host.Call(ctx, func() { r.begin(text, nil) }); err != nil {
		return nil, err
	}
	own, err := s.host.Report(ctx, q)
	if err != nil {
		return nil, err
	}
	result, budget := newResult(r.complete(own), r.timeout), maxSurveyValues
	err = r.gather(ctx, func(reports []string) {
		for _, text := range reports {
			if budget -= values(text); budget >= 0 {
				result.add(decode(text))
			}
		}
	})
	result.cut = r.cut || budget < 0
	return result, err
}

// serve answers a peer's question.
func (s *Surveyor) serve(ctx context.Context, from *link, c command) {
	r := &round{Surveyor: s, id: c.id, timeout: Timeout}
	if json.Unmarshal([]byte(c.body), &r.question) != nil {
		return
	}
	text, err := r.nextQuestion()
	if err != nil {
		return
	}
	defer r.end()
	var refusal *Report
	var scope scope
	if s.host.Call(ctx, func() {
		// A refusal leaves the id unseen, because the question may also arrive with more permissions.
		if scope, refusal = s.scopeOf(from.Channel, &r.question); refusal == nil {
			r.begin(text, from)
		}
	}) != nil {
		return
	}
	if refusal != nil {
		r.passBack(from, []string{encode(refusal)})
	}
	if r.gathering == nil {
		return
	}
	passBack := func(reports []string) { r.passBack(from, scope.restrict(ctx, reports)) }
	if own, err := s.reportInTurn(ctx, r); err != nil {
		passBack([]string{s.busy})
	} else {
		passBack([]string{encode(r.complete(own))})
	}
	_ = r.gather(ctx, passBack) // it fails only if the broker stops
}

// slowReport is the time above which a report for a peer is followed by a pause.
const slowReport = 20 * time.Millisecond

// reportInTurn makes the broker's report for a peer. Explaining a long queue takes a while, so
// reports are made one at a time, and a slow one is followed by a pause of the same length.
func (s *Surveyor) reportInTurn(ctx context.Context, r *round) (Report, error) {
	if r.question.Kind == Map { // all askers share one
		return s.host.Report(ctx, r.question)
	}
	select {
	case s.turn <- struct{}{}:
	case <-time.After(time.Until(r.deadline)):
		return Report{}, context.DeadlineExceeded
	case <-ctx.Done():
		return Report{}, ctx.Err()
	}
	began := time.Now()
	own, err := s.host.Report(ctx, r.question)
	if took := time.Since(began); took > slowReport {
		time.AfterFunc(took, func() { <-s.turn })
	} else {
		<-s.turn
	}
	return own, err
}

// round is one survey on one broker.
type round struct {
	*Surveyor
	id       uint64
	question Question
	timeout  time.Duration // for the reports of the peers

	// begin sets these, unless the broker has seen the survey.
	gathering *gathering
	peers     []Peer
	deadline  time.Time

	cut bool // gathering.cut, as gather has last seen it
}

// nextQuestion returns the command that asks the peers.
func (r *round) nextQuestion() (string, error) {
	next := r.question
	next.Hops = min(max(next.Hops, 0), maxHops) + 1
	body, err := json.Marshal(next)
	if err != nil || len(body) > maxQuestionBytes {
		return "", message.Errorf(message.IllegalState, "the name and the id may have at most %d bytes"+
			" together", maxQuestionBytes-100)
	}
	return command{ask, r.id, string(body)}.String(), nil
}

// begin runs on the loop.
func (r *round) begin(text string, from *link) {
	if r.see(r.id) {
		r.deadline = time.Now().Add(r.timeout)
		r.gathering, r.peers = r.passOn(r.id, &r.question, text, from)
	}
}

func (r *round) end() {
	r.host.Post(func() {
		if r.gathering != nil {
			delete(r.gatherings, r.id)
		}
	})
}

// complete adds the broker's identity and its connected peers to its report.
func (r *round) complete(own Report) *Report {
	own.Broker, own.Peers = r.self, append(r.peers, own.Peers...)
	return &own
}

// gather calls take with the reports of the peers as they arrive, until the peers are done or the
// time is up.
func (r *round) gather(ctx context.Context, take func(reports []string)) error {
	g, timeUp := r.gathering, time.After(time.Until(r.deadline))
	for late := false; ; {
		var reports []string
		var awaited int
		err := r.host.Call(ctx, func() {
			reports, awaited, r.cut, g.reports = g.reports, g.awaited, g.cut, nil
		})
		if err != nil {
			return err
		}
		take(reports)
		if awaited == 0 || late {
			return nil
		}
		select {
		case <-g.changed:
		case <-timeUp:
			late = true
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// passBack sends reports to the peer that has asked.
func (r *round) passBack(to *link, reports []string) {
	if len(reports) == 0 {
		return
	}
	commands := make([][]string, len(reports))
	for i, text := range reports {
		commands[i] = pieces(r.id, text)
	}
	r.host.Post(func() {
		for _, texts := range commands {
			to.send(texts...)
		}
	})
}
