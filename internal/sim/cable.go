package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// cable is the network path between two brokers, or between a client and a broker. All its sockets
// fail together.
type cable struct {
	w       *World
	rnd     *rand.Rand
	a, b    string
	sockets []*socket
	cut     bool
	keptCut bool          // see KeepCut
	healed  time.Duration // when it was last healed
	delay   time.Duration // added to the world's latency
	clogged [2]bool       // in the direction from a, and from b
	held    [2][]*packet

	lastOpened time.Duration // of its latest socket

	bytesPerSecond int // in each direction; 0 means no limit
	bufferBytes    int // see Bandwidth
	transmitters   [2]transmitter
	lag            time.Duration // the most that its delay and bandwidth have added to a command
}

// socket is one connection over a cable.
type socket struct {
	cable  *cable
	opened time.Duration
	stall  time.Duration // nothing arrives before this time
	ends   [2]*end       // the dialling side, then the accepting side
	level  int           // the protocol level of a link between Hopwire brokers, or 0
}

// end is one side of a socket.
type end struct {
	socket     *socket
	side       int
	name       string
	env        *env                     // the receiving loop; nil for a client, which receives at once
	onExecuted map[int32]func(*process) // run when the broker has handled the command of this id
	recv       func(message.Command)
	down       func(error)
	closed     bool          // closed locally, or the end has been noticed
	ended      bool          // half-closed: it still receives
	severed    bool          // everything that it sends is lost
	last       time.Duration // when its latest packet arrives
	inTransit  int           // messages sent that have not arrived
	full       bool          // hasCapacity has returned false
	onRoom     []func()
	stint      *stint // of the broker's end of a client's connection; nil before a dispatch

	onDispatch func(*message.MessageDispatch) // see Socket.OnDispatch; may be nil
	unanswered map[int32]*forward             // by command id

	unsent      []*packet // they wait for the cable's bandwidth
	unsentBytes int
	reads       int           // how often bytes have arrived
	echoAt      time.Duration // the end of the current interval of echoEvery
	recentBytes int           // what has arrived in that interval

	pieces   []byte // the part of a body that has arrived ahead of its message
	piecesOf int32  // the command id of that message
}

// hasCapacity reports whether more messages should be sent.
func (e *end) hasCapacity() bool {
	c := e.socket.cable
	most := c.w.opt.MaxInTransit
	if (most > 0 && e.inTransit >= most) || (e.unsentBytes > 0 && e.unsentBytes >= c.bufferBytes) {
		e.full = true
	}
	return !e.full
}

// helloHeard returns bridge.Hello.Heard.
func (e *end) helloHeard() func() bool {
	if e.socket.level == 0 {
		return nil
	}
	return e.watchInput()
}

// checkRoom ends the back-pressure once half of each limit is free.
func (e *end) checkRoom() {
	c := e.socket.cable
	most := c.w.opt.MaxInTransit
	isHalfFull := (most > 0 && e.inTransit > most/2) || e.unsentBytes > c.bufferBytes/2
	if !e.full || isHalfFull || e.closed {
		return
	}
	e.full = false
	e.env.post(func() {
		for _, f := range e.onRoom {
			f()
		}
	})
}

// isMessage reports whether a command carries a message.
func isMessage(c message.Command) bool {
	switch c := c.(type) {
	case *message.Message:
		return true
	case *message.MessageDispatch:
		return c.Message != nil
	}
	return false
}

// packet is a command in transit. A nil command marks the end of the connection.
type packet struct {
	from    *end
	cmd     message.Command
	arrived bool // it is queued on the receiver's loop
	// onlyBytes marks a part of a command, or a keep-alive that the receiver's transport discards.
	onlyBytes bool
	bytes     int // without the parts that have gone ahead
}

func (p *packet) run() {
	if !p.arrived {
		p.from.socket.cable.arrive(p)
	} else if to := p.from.other(); !to.closed {
		to.recv(p.cmd)
		if r, ok := p.cmd.(*message.Response); ok {
			to.onResponse(r)
		}
	}
}

var errEnded = errors.New("the connection ended")

func (w *World) cable(a, b string) *cable {
	ends := [2]string{min(a, b), max(a, b)}
	if c := w.cablesByEnds[ends]; c != nil {
		return c
	}
	c := &cable{w: w, a: a, b: b, rnd: w.randFor(ends[0] + "-" + ends[1])}
	w.cablesByEnds[ends] = c
	w.cables = append(w.cables, c)
	return c
}

// connect creates a socket. The caller must set the callbacks of both ends.
func (c *cable) connect(caller, called string) *socket {
	s := &socket{cable: c, opened: c.w.now}
	s.ends[0] = &end{socket: s, side: 0, name: caller}
	s.ends[1] = &end{socket: s, side: 1, name: called}
	c.sockets = append(c.sockets, s)
	c.lastOpened = s.opened
	return s
}

func (e *end) other() *end { return e.socket.ends[1-e.side] }

func (c *cable) direction(from string) int {
	if from == c.a {
		return 0
	}
	return 1
}

// send sends a copy of a command. The commands of one end arrive in order.
func (e *end) send(cmd message.Command) { e.sendOwned(duplicate(cmd)) }

// sendOwned is send without the copy, for a command that is not shared.
func (e *end) sendOwned(cmd message.Command) {
	if e.closed || e.ended {
		return
	}
	if isMessage(cmd) {
		e.inTransit++
	}
	e.put(&packet{from: e, cmd: cmd})
}

func (e *end) put(p *packet) {
	if e.env != nil && e.env.holdsBack(p) {
		return
	}
	p.bytes = wireBytes(p.cmd)
	if c := e.socket.cable; c.bytesPerSecond > 0 || len(e.unsent) > 0 {
		c.transmitters[c.direction(e.name)].add(p)
		return
	}
	e.launch(p)
}

// launch lets a packet arrive after the cable's latency.
func (e *end) launch(p *packet) {
	c := e.socket.cable
	at := c.w.now + c.w.opt.Latency + c.delay
	if !p.onlyBytes {
		at += within(c.rnd, c.w.opt.Jitter)
	}
	e.last = max(e.last, at)
	c.w.after(e.last-c.w.now, p)
}

func (c *cable) arrive(p *packet) {
	if wait := p.from.socket.stall - c.w.now; wait > 0 {
		c.w.after(wait, p)
		return
	}
	dir := c.direction(p.from.name)
	if c.clogged[dir] {
		c.held[dir] = append(c.held[dir], p)
		return
	}
	c.deliver(p)
}

func (c *cable) deliver(p *packet) {
	to := p.from.other()
	if p.from.severed || to.closed {
		return
	}
	to.onBytes(p.bytes)
	if p.onlyBytes || to.joinPieces(p.cmd) {
		return
	}
	if p.cmd == nil {
		to.hangUp(errEnded)
		return
	}
	if m, ok := p.cmd.(*message.Message); ok && c.w.opt.Trace != nil &&
		!m.Destination.IsAdvisory() {
		c.w.trace("%s->%s: %s %s path=%v", p.from.name, to.name, m.Destination, m.ID, m.BrokerPath)
	}
	if isMessage(p.cmd) {
		p.from.inTransit--
		p.from.checkRoom()
	}
	c.w.noteCommand(p.cmd, p.from.env != nil && to.env != nil)
	if c.w.tap != nil {
		c.w.tap(p.from.name, to.name, p.cmd)
	}
	if m, ok := p.cmd.(*message.Message); ok && p.from.env != nil && !m.Destination.IsAdvisory() &&
		!c.w.cross(p.from.env.node, to.env.node, m) {
		to.send(&message.Response{Correlation: m.CommandID})
		return
	}
	if to.env == nil {
		to.recv(p.cmd)
		return
	}
	p.arrived = true
	to.env.enqueue(p)
}

// close closes this side. The other side notices after all commands sent before.
func (e *end) close() {
	if e.closed {
		return
	}
	e.closed = true
	if !e.ended {
		e.put(&packet{from: e})
	}
	e.socket.forget()
}

// finish half-closes this side. The other side then closes, after the commands that it has already
// sent.
func (e *end) finish() {
	if !e.closed && !e.ended {
		e.ended = true
		e.put(&packet{from: e})
	}
}

// hangUp notifies this side that the connection has ended.
func (e *end) hangUp(err error) {
	end := func() {
		if e.closed {
			return
		}
		if e.other().ended {
			e.put(&packet{from: e})
		}
		e.closed = true
		e.socket.forget()
		e.down(err)
	}
	if e.env == nil {
		end()
		return
	}
	e.env.post(end) // after the commands that arrived earlier
}

// gone reports whether the connection is broken, noticed or not.
func (e *end) gone() bool { return e.severed || e.other().closed || e.other().severed }

// forget removes a socket from its cable once both ends are closed.
func (s *socket) forget() {
	if s.ends[0].closed && s.ends[1].closed {
		s.cable.sockets = slices.DeleteFunc(s.cable.sockets,
			func(x *socket) bool { return x == s })
	}
}

// sever loses all commands in transit. Each side notices at a random time within detect.
func (s *socket) sever(detect time.Duration) {
	w := s.cable.w
	for _, e := range s.ends {
		if e.severed {
			continue
		}
		e.severed = true
		w.After(within(s.cable.rnd, detect), func() { e.hangUp(errors.New("connection reset")) })
	}
}

// Cut breaks the cable between two brokers until Heal. Commands in transit are lost. Each side
// notices within detect, and keeps sending until then.
func (w *World) Cut(a, b string, detect time.Duration) {
	c := w.cable(a, b)
	c.cut = true
	w.hadCut = true
	w.trace("cut %s-%s, noticed within %v", a, b, detect)
	for _, s := range slices.Clone(c.sockets) {
		s.sever(detect)
	}
}

// HadCut reports whether Cut has ever been called.
func (w *World) HadCut() bool { return w.hadCut }

// Mute breaks one direction of the cable between two brokers until Heal. The other direction works
// until the two sides notice, within detect.
func (w *World) Mute(from, to string, detect time.Duration) {
	c := w.cable(from, to)
	c.cut = true
	w.trace("mute %s->%s, noticed within %v", from, to, detect)
	for _, s := range c.sockets {
		for _, e := range s.ends {
			e.severed = e.severed || e.name == from
			w.After(within(c.rnd, detect), func() { e.hangUp(errors.New("no sign of life")) })
		}
	}
}

// Reset breaks all connections between two brokers. New ones can be made at once.
func (w *World) Reset(a, b string, detect time.Duration) {
	w.trace("reset %s-%s, noticed within %v", a, b, detect)
	for _, s := range slices.Clone(w.cable(a, b).sockets) {
		s.sever(detect)
	}
}

// Linger makes a abandon its connections to b while its last commands are still in transit. They
// arrive up to d later, before b notices the end.
func (w *World) Linger(a, b string, d time.Duration) {
	w.trace("%s gives up its connections to %s, what it sent lingers for %v", a, b, d)
	for _, s := range slices.Clone(w.cable(a, b).sockets) {
		s.stall = w.now + d
		for _, e := range s.ends {
			if e.name == a && !e.closed {
				e.put(&packet{from: e})
				e.hangUp(errors.New("no sign of life"))
			}
		}
	}
}

// Stall delays, for d, all traffic on the connections that caller has made to called.
func (w *World) Stall(caller, called string, d time.Duration) {
	w.trace("%s->%s stalls for %v", caller, called, d)
	for _, s := range w.cable(caller, called).sockets {
		if s.ends[0].name == caller {
			s.stall = w.now + d
		}
	}
}

// Delay makes every later command between two brokers take d longer, in each direction.
func (w *World) Delay(a, b string, d time.Duration) {
	c := w.cable(a, b)
	c.delay = d
	c.noteWait(0)
}

// RunWithoutDelays advances the simulation by d, as Run does. Meanwhile the links do not have the
// extra latency that World.Delay has given them. That latency applies again afterwards.
func (w *World) RunWithoutDelays(d time.Duration) {
	delays := map[*cable]time.Duration{}
	for _, c := range w.cables {
		delays[c] = c.delay
		c.delay = 0
	}
	w.Run(d)
	for c, delay := range delays {
		c.delay = delay
	}
}

// Clog holds back all traffic from one broker to another until Heal, without losing any.
func (w *World) Clog(from, to string) {
	c := w.cable(from, to)
	c.clogged[c.direction(from)] = true
	w.trace("clog %s->%s", from, to)
}

// Heal ends cuts and clogs between two brokers.
func (w *World) Heal(a, b string) {
	c := w.cable(a, b)
	if c.keptCut {
		return
	}
	w.trace("heal %s-%s", a, b)
	c.cut, c.clogged = false, [2]bool{}
	c.healed = w.now
	for dir := range c.held {
		held := c.held[dir]
		c.held[dir] = nil
		for _, p := range held {
			c.deliver(p)
		}
	}
}

// duplicate copies a command, so that sender and receiver share no memory, as on a real wire.
func duplicate(c message.Command) message.Command {
	switch c := c.(type) {
	case *message.Message:
		return c.Clone()
	case *message.MessageDispatch:
		d := *c
		if d.Message != nil {
			d.Message = d.Message.Clone()
		}
		return &d
	case *message.Response:
		d := *c
		return &d
	}
	v := reflect.ValueOf(c)
	d := reflect.New(v.Type().Elem())
	d.Elem().Set(v.Elem())
	return d.Interface().(message.Command)
}

// refuses returns why no connection can be made now, or nil.
func (c *cable) refuses() error {
	if c.cut || c.clogged[0] || c.clogged[1] {
		return fmt.Errorf("no answer from the other side of %s-%s", c.a, c.b)
	}
	return nil
}
