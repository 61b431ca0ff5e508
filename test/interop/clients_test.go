package interop

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

var update = flag.Bool("update", false, "write testdata anew from what a real ActiveMQ does")

// scenario is one JMS program run against one broker. Its transcript must be the same with ActiveMQ
// and Hopwire, and with both generations of the client.
type scenario struct {
	name string
	play func(*program)
}

// alone lists the scenarios that must not run concurrently with others, because they observe the
// whole broker.
var alone = map[string]bool{
	"destinations and connections are advised of": true,
	"the last image of the master is kept":        true,
	"statistics tell of subscriptions":            true,
	"browsers":                                    true,
	"patterns of consumers":                       true,
}

// better lists the scenarios in which Hopwire deliberately differs from ActiveMQ, and describes
// Hopwire's behaviour. These have a separate transcript for each broker.
var better = map[string]string{
	"two virtual topics match one name": "the topic's own subscriber gets a message once",
	"a client acknowledges all queues of its session": "" +
		"what the application saw is told as redelivered, of whichever queue",
	"a transaction of several queues": "" +
		"what the application saw is told as redelivered, of whichever queue",
	"a composite is sent to several queues of one consumer": "" +
		"a range of copies of one id ends at the right one, and none comes back",
	"a composite is sent to several topics of one consumer": "all come",
	"composites have parts that are not there": "" +
		"a send to no destination at all is refused, and not lost without a word",
	"XPATH reads bytes messages":         "as texts; ActiveMQ selects none",
	"a temporary destination is deleted": "only its own connection may do so",
	"a slow consumer of a queue is aborted": "" +
		"one that is full while more waits is slow; ActiveMQ finds topics' alone",
	"a transaction of a consumer that is aborted": "" +
		"what comes again was not committed, and what was sent for it is taken back",
	"policies tell of a queue's slow consumers": "" +
		"one that is full while more waits is slow, as with ActiveMQ 6; 5.17 finds topics' alone",
	"messages of several queues are acknowledged singly": "" +
		"what the application has received and not acknowledged comes again as redelivered",
	"queues and topics of one consumer are acknowledged": "" +
		"it is a consumer of all its members, not only of those of the kind of the first",
}

// program is one run of a scenario.
type program struct {
	t    *testing.T
	d    *jms.Driver
	b    *broker.Broker
	conn *jms.Conn
	name string
	said strings.Builder

	want, wantFile string // the transcript and its path; "" with -update

	model broker.Kind // the broker that produces the reference transcripts
}

// policy is the destination policy of all brokers in these scenarios.
const policy = `<policyEntry queue=">" expireMessagesPeriod="300"/>` + recoveryPolicies +
	deadPolicies + narrowPolicies + pendingPolicies

// TestAJMSProgramSeesWhatItSeesOfActiveMQ compares each scenario with its transcript. The flag
// -update writes the transcripts from a run with ActiveMQ and the 5.17 client, and also with
// Hopwire for the scenarios in better.
func TestAJMSProgramSeesWhatItSeesOfActiveMQ(t *testing.T) {
	eachKind(t, oneBroker(func(t *testing.T, k broker.Kind) {
		b := broker.Start(t, k, broker.Options{Persistent: true, Policy: policy, Elements: declared})
		all := slices.Concat(queueScenarios, optionScenarios, destinationScenarios,
			redeliveryScenarios, messageScenarios, advisoryScenarios, transactionScenarios,
			durableScenarios, ownerScenarios, xaScenarios, otherScenarios)
		if k != broker.ActiveMQ6 || need.Soaks() {
			all = slices.Concat(all, nameScenarios, flowScenarios, endScenarios, spanScenarios,
				topicSpanScenarios, retroactiveScenarios, pendingScenarios)
		}
		if k != broker.ActiveMQ6 { // ActiveMQ 6 reports more statistics
			all = append(all, statisticsScenarios...)
		}
		playAll(t, b, play, all)
	}))
}

// atATime is the number of scenarios that run concurrently. It ignores -parallel, because they
// spend most of their time waiting.
const atATime = 8

// playAll runs scenarios with both generations of the client: first several at a time, then those
// that observe the whole broker. The two generations of one scenario run sequentially, because
// topics under one policy may share their retained messages.
func playAll(t *testing.T, b *broker.Broker, play func(*program, scenario), all []scenario) {
	versions := []jms.Version{jms.V5, jms.V6}
	if b.Newer() {
		versions = versions[1:] // the older client cannot decode the newer broker's exceptions
	}
	run := func(s scenario) {
		for _, v := range versions {
			t.Run(v.String()+"/"+s.name, func(t *testing.T) {
				name := runName(v, s.name)
				play(&program{t: t, d: jms.Start(t, v), b: b.For(t), name: name}, s)
			})
		}
	}
	parts := make(chan scenario)
	var players sync.WaitGroup
	for range atATime {
		players.Go(func() {
			for s := range parts {
				run(s)
			}
		})
	}
	for _, s := range all {
		if !alone[s.name] {
			parts <- s
		}
	}
	close(parts)
	players.Wait()
	for _, s := range all {
		if alone[s.name] {
			run(s)
		}
	}
}

// runName returns the prefix of the destination names in one run of a scenario.
func runName(v jms.Version, name string) string {
	return v.String() + "." + strings.ReplaceAll(name, " ", "-")
}

func play(p *program, s scenario) {
	p.load("clients", s)
	p.conn = p.d.Connect(p.b.URL())
	s.play(p)
	p.compare("clients", s, strings.ReplaceAll(p.said.String(), p.name, "NAME"))
}

// transcript returns the path of a scenario's transcript, and the path of the variant that exists
// if ActiveMQ 6 differs.
func (p *program) transcript(folder string, s scenario) (file, newer string) {
	// Go cannot fetch a module that has a file with an apostrophe in its name.
	base := filepath.Join("testdata", folder, strings.NewReplacer(" ", "-", "'", "").Replace(s.name))
	if better[s.name] != "" && p.b.Kind().Real() {
		return base + ".activemq.txt", base + ".activemq6.txt"
	}
	return base + ".txt", base + ".activemq6.txt"
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// follows reports whether the broker follows ActiveMQ 6 where that differs from the reference.
func (p *program) follows() bool { return p.b.Newer() && p.model != broker.ActiveMQ6 }

// load reads the transcript that the scenario must produce.
func (p *program) load(folder string, s scenario) {
	p.t.Helper()
	if *update {
		return
	}
	file, newer := p.transcript(folder, s)
	if p.follows() && exists(newer) {
		file = newer
	}
	p.wantFile = file
	p.want = string(must.Get(os.ReadFile(file))(p.t))
}

// compare checks got against the scenario's transcript. With -update it compares nothing, and
// instead writes the transcripts of the reference broker and of each broker that differs from it.
func (p *program) compare(folder string, s scenario, got string) {
	p.t.Helper()
	file, newer := p.transcript(folder, s)
	if *update {
		switch {
		case p.follows():
			if p.b.Kind() == broker.ActiveMQ6 {
				p.differs(file, newer, got)
			}
		case (p.b.Kind() == p.model || better[s.name] != "") && p.d.Version() == p.writes():
			must.OK(p.t, os.WriteFile(file, []byte(got), 0o644))
		}
		return
	}
	if p.certain(got) != p.certain(p.want) {
		p.t.Errorf("it says\n%sbut %s has\n%s", got, p.wantFile, p.want)
	}
}

// listenerCounts matches the lines that count the calls of a connection's exception listener.
var listenerCounts = regexp.MustCompile(`(?m)^exceptions: \d+\n`)

// certain removes the lines of a transcript that depend on a race in ActiveMQ. Whether ActiveMQ
// refuses an acknowledgement that spans several destinations depends on the order in which its
// threads dispatched, and the refusal can reach the listener at any time. For Hopwire, every line
// is compared.
func (p *program) certain(transcript string) string {
	if !p.b.Kind().Real() {
		return transcript
	}
	return listenerCounts.ReplaceAllString(transcript, "")
}

// writes returns the client version whose transcripts are saved: the reference broker's generation.
func (p *program) writes() jms.Version {
	if p.model == broker.ActiveMQ6 {
		return jms.V6
	}
	return jms.V5
}

// differs saves ActiveMQ 6's transcript if it differs from the older one, and removes it otherwise.
func (p *program) differs(file, newer, got string) {
	p.t.Helper()
	same, err := os.ReadFile(file)
	must.OK(p.t, err)
	if got != string(same) {
		must.OK(p.t, os.WriteFile(newer, []byte(got), 0o644))
	} else if exists(newer) {
		must.OK(p.t, os.Remove(newer))
	}
}

// queue and topic return destinations that are unique to this run.
func (p *program) queue(suffix string) string { return "queue://" + p.name + suffix }
func (p *program) topic(suffix string) string { return "topic://" + p.name + suffix }

func (p *program) say(format string, args ...any) {
	fmt.Fprintf(&p.said, format+"\n", args...)
}

// got records messages in the transcript, one per line.
func (p *program) got(label string, messages []jms.Msg) {
	p.say("%s: %d", label, len(messages))
	for _, m := range messages {
		line := "  " + m.Body
		if m.Kind != "text" {
			line += " kind=" + m.Kind
		}
		if m.Redelivered {
			line += " redelivered"
		}
		if n := m.Prop("JMSXDeliveryCount"); n != "" && n != "1" { // 5.17 omits it on the first delivery
			line += " delivery=" + n
		}
		if m.Priority != 4 {
			line += fmt.Sprintf(" priority=%d", m.Priority)
		}
		p.say("%s", line)
	}
}

// failed records an exception's class without its package, which differs between the generations.
func (p *program) failed(what string, err error) { p.say("%s: %s", what, class(err)) }

func class(err error) string {
	var e *jms.Error
	switch {
	case err == nil:
		return "no exception"
	case errors.As(err, &e):
		return e.Class[strings.LastIndexByte(e.Class, '.')+1:]
	}
	return err.Error()
}

// session opens a session on the program's connection.
func (p *program) session(mode jms.Mode) *jms.Session { return p.conn.Session(mode) }

func (p *program) send(dest string, n int) []string { return p.conn.Send(dest, n, "m{}") }

// pull opens a consumer without a listener, for use with Receive.
func (p *program) pull(s *jms.Session, dest string) *jms.Consumer {
	return s.Consumer(jms.ConsumerOptions{Dest: dest, Pull: true})
}

// one receives one message, and fails the test if none arrives.
func (p *program) one(c *jms.Consumer) jms.Msg {
	p.t.Helper()
	got := c.Receive(1, wait.Timeout)
	if len(got) == 0 {
		p.t.Fatal("no message came")
	}
	return got[0]
}

// none records the result of a short receive that is expected to return nothing.
func (p *program) none(label string, c *jms.Consumer) {
	p.got(label, p.take(c, 1, 300*time.Millisecond))
}
