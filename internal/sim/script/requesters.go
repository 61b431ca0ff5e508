package script

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
)

// requester is an application that keeps one temporary queue while it fails over between brokers.
type requester struct {
	*client
	brokers []*sim.Node
	temp    message.Destination
	isIdle  bool // it opens no consumer
}

// request starts a requester, which sends its requests at intervals while it is connected.
func (s *Script) request(l line) error {
	r := &requester{client: &client{c: s.w.Client(l.as())}, isIdle: l.has("idle")}
	for name := range strings.SplitSeq(l.word(0), ",") {
		n, err := s.node(name)
		if err != nil {
			return err
		}
		r.brokers = append(r.brokers, n)
	}
	logIn(r.c, l)
	to := destination(l.word(1))
	left := l.amount("n", 1, maxMessages)
	every := l.time("every", 100*time.Millisecond)
	s.clients[l.as()] = r.client
	s.requesters[l.as()] = r
	r.c.OnDown(func() { s.w.After(failoverDelay, func() { s.moveRequester(r, 1) }) })
	s.moveRequester(r, 0)
	var next func()
	next = func() {
		if r.c.Node() != nil && left > 0 {
			left--
			s.sendNext(r.c, sim.MessageSpec{To: to, ReplyTo: r.temp}, 1, 0)
		}
		if left > 0 && r.visit == 0 {
			s.w.After(max(every, time.Millisecond), next)
		}
	}
	next()
	return nil
}

// failoverDelay is the initialReconnectDelay of ActiveMQ's client.
const failoverDelay = 10 * time.Millisecond

// moveRequester connects a requester to the first broker that takes it, after skipping some.
func (s *Script) moveRequester(r *requester, skip int) {
	if r.visit > 0 || r.c.Node() != nil {
		return
	}
	first := max(0, slices.Index(r.brokers, r.at)) + skip
	for i := range r.brokers {
		n := r.brokers[(first+i)%len(r.brokers)]
		if !r.c.Reconnect(n) {
			continue
		}
		r.at = n
		if r.temp.IsZero() {
			r.temp = r.c.Temp()
		} else {
			r.c.RestoreTemp(r.temp)
		}
		switch {
		case r.isIdle:
		case r.s != nil:
			r.s = r.s.Resume()
		default:
			r.s = r.c.Consume(sim.ConsumerSpec{From: r.temp, Handle: func(m *message.Message) {
				r.got = append(r.got, received{m.ID, s.w.Now(), m.RedeliveryCounter > 0, len(m.BrokerPath)})
			}})
		}
		return
	}
	s.w.After(retryAfter, func() { s.moveRequester(r, skip) })
}

// move breaks a requester's connection, so that it fails over to its next broker.
func (s *Script) move(l line) error {
	r := s.requesters[l.word(0)]
	if r == nil {
		return fmt.Errorf("no requester %q", l.word(0))
	}
	r.c.Crash(l.time("noticed", 0))
	s.moveRequester(r, 1)
	return nil
}

// relinkTime is how long the links take to be up again when all faults have ended.
const relinkTime = 75 * time.Second

// checkRequesters requires that each requester's temporary queue gets a reply from every broker
// from which a new one does, whatever the requester has been through.
func (s *Script) checkRequesters() {
	if len(s.requesters) == 0 || s.w.HasLastingFaults() {
		return
	}
	s.w.Run(s.w.Slowed(relinkTime))
	for _, name := range slices.Sorted(maps.Keys(s.requesters)) {
		if r := s.requesters[name]; r.c.Node() != nil && !r.isIdle {
			s.checkRequester(r)
		}
	}
}

func (s *Script) checkRequester(r *requester) {
	control := r.c.Temp()
	r.c.Consume(sim.ConsumerSpec{From: control})
	s.w.Run(s.w.Slowed(5 * time.Second))
	for _, n := range s.w.Nodes() {
		responder := s.w.Client(r.c.Name() + "-" + n.Name())
		if !responder.Connect(n) {
			continue
		}
		var toNew, toOld []message.MessageID
		for range check.ProbeReplies {
			toNew = append(toNew, responder.Send(sim.MessageSpec{To: control}, func(error) {}))
			toOld = append(toOld, responder.Send(sim.MessageSpec{To: r.temp}, func(error) {}))
		}
		s.w.Run(s.w.Slowed(5 * time.Second))
		s.monitor.CompareReplies(r.temp, n, toOld, toNew)
		responder.Close()
	}
}
