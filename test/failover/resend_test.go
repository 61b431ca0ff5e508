package failover

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
)

const (
	windowPolicy = `<policyEntry queue="resent.&gt;" maxBrowsePageSize="0" duplicateWindow="600000"/>`
	// plainFailovers is how many faults a plain run of testResends applies.
	plainFailovers = 3
)

// failovers names those of groupFaults after which another member, or a restarted one, is master.
var failovers = []string{"kill the master and wipe its disk", "freeze the master",
	"partition: nobody hears the master", "kill all", "kill the master",
	"partition: the master is alone", "stop the master cleanly", "members: transfer"}

// resender is a client library with which testdata/resender.py sends.
type resender struct {
	protocol string
	module   string // of Python
	listener string // as in broker.Options.Protocols

	links   []*proxy.Proxy // one to each hub
	repeats atomic.Int64   // of unconfirmed sends
}

// testResends has senders that get new message ids with each connection, so that only their own ids
// show a repeat.
//
// A kept queue must have each message exactly once. A consumer may get a message again only as a
// redelivery: with the same message id, and before it has committed the message.
func testResends(t *testing.T) {
	t.Parallel()
	stomp := &resender{protocol: "stomp", module: "stomp", listener: "stomp"}
	amqp := &resender{protocol: "amqp", module: "proton", listener: "amqp?transport.transformer=jms"}
	resenders := []*resender{stomp, amqp}
	all := []fault{{"lose confirmations and kill the master", func(s *site) {
		s.replace(func(h *hub) { s.killUnheard(h, resenders) }, func(*hub) {})
	}}}
	for _, f := range groupFaults {
		if slices.Contains(failovers, f.name) {
			all = append(all, f)
		}
	}
	chosen := choose(t, all)
	rounds := plainFailovers
	if need.Soaks() {
		rounds = cmp.Or(*roundsFlag, need.Shorten(100, len(chosen)))
	}

	s := newGroup(t, 3, "tcp", broker.Options{Policy: windowPolicy,
		Protocols: []string{stomp.listener, amqp.listener}})
	var flows []*flow
	for _, r := range resenders {
		for _, h := range s.hubs {
			r.links = append(r.links, proxy.Start(t, fmt.Sprint("127.0.0.1:", h.PortOf(r.listener))))
		}
		kept := newFlow("resent." + r.protocol + ".kept")
		kept.kept = true
		s.produceInPython(kept, r)
		consumed := newFlow("resent." + r.protocol + ".consumed")
		consumed.mayRepeat = true // until it is committed
		consumed.messageIDs = map[string]string{}
		s.transact(consumed, "")
		s.produceInPython(consumed, r)
		flows = append(flows, kept, consumed)
	}
	s.play(chosen, rounds, flows)
	for _, r := range resenders {
		t.Logf("%s: %d unconfirmed sends were repeated", r.module, r.repeats.Load())
		if r.repeats.Load() == 0 {
			t.Errorf("%s has repeated no send, so the run proves nothing", r.module)
		}
	}
}

// killUnheard kills a master that has stored sends whose confirmations their senders have not got.
func (s *site) killUnheard(master *hub, resenders []*resender) {
	for _, r := range resenders {
		for _, link := range r.links {
			link.Swallow(proxy.Down)
		}
		before := r.bytesSent()
		s.until("a send in "+r.protocol, func() (string, bool) { return "", r.bytesSent() > before })
	}
	s.master() // it confirms a later message
	master.Kill9()
	for _, r := range resenders {
		for _, link := range r.links {
			link.Heal()
		}
	}
}

func (r *resender) bytesSent() (bytes int64) {
	for _, link := range r.links {
		bytes += link.Passed(proxy.Up)
	}
	return bytes
}

// produceInPython sends a flow with testdata/resender.py.
func (s *site) produceInPython(f *flow, r *resender) {
	t := s.t
	cmd := exec.Command(need.Python(t, r.module), "testdata/resender.py", r.protocol, f.queue)
	for _, link := range r.links {
		_, port, err := net.SplitHostPort(link.Addr())
		must.OK(t, err)
		cmd.Args = append(cmd.Args, port)
	}
	cmd.Stderr = os.Stderr
	input := must.Get(cmd.StdinPipe())(t)
	output := bufio.NewScanner(must.Get(cmd.StdoutPipe())(t))
	t.Cleanup(child.Start(t, cmd).Kill)
	go f.run(t.Context(), s.tick, func(first int) {
		for n := first; n < first+burst; n++ {
			fmt.Fprint(input, n, " ") // if the program has ended, its output shows that
		}
		fmt.Fprintln(input)
		for confirmed := 0; confirmed < burst; {
			if !output.Scan() {
				f.fail(fmt.Errorf("the sender with %s has ended", r.module))
				return
			}
			if output.Text() == "repeat" {
				r.repeats.Add(1)
				continue
			}
			f.settle(strconv.Atoi(output.Text()))
			confirmed++
		}
	}, func() {})
}
