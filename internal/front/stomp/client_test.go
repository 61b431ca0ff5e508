package stomp_test

import (
	"bufio"
	"cmp"
	"net"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

// start runs a broker with an OpenWire and a STOMP connector until the test ends.
func start(t *testing.T, options, elements string) *server.Broker {
	t.Helper()
	return inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core"
		dataDirectory="`+t.TempDir()+`" schedulerSupport="true">`+elements+`<transportConnectors>
		<transportConnector name="stomp" uri="stomp://127.0.0.1:0`+options+`"/>
		<transportConnector name="openwire" uri="tcp://127.0.0.1:0"/>
		</transportConnectors></broker>`, server.Options{})
}

// peer is a client that writes and reads raw frames. In the notation of these tests, | ends a line
// and @ is NUL.
type peer struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

var notation = strings.NewReplacer("|", "\n", "@", "\x00")

func dial(t *testing.T, b *server.Broker) *peer {
	t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(b.Connectors()[1].Address, "stomp://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(wait.Timeout)); err != nil {
		t.Fatal(err)
	}
	return &peer{t, conn, bufio.NewReader(conn)}
}

// connect logs in with a version and further headers.
func connect(t *testing.T, b *server.Broker, version string, headers ...string) *peer {
	t.Helper()
	p := dial(t, b)
	p.send(strings.Join(append([]string{"CONNECT|accept-version:" + version}, headers...), "|") +
		"||@")
	p.expect("CONNECTED", "version:"+version)
	return p
}

func (p *peer) send(frames ...string) {
	p.t.Helper()
	if _, err := p.conn.Write([]byte(notation.Replace(strings.Join(frames, "")))); err != nil {
		p.t.Fatal(err)
	}
}

// do sends a frame with a receipt header added, and waits for the receipt.
func (p *peer) do(frame string) {
	p.t.Helper()
	p.send(strings.Replace(frame, "|", "|receipt:r|", 1))
	p.expect("RECEIPT", "receipt-id:r")
}

// received is a frame in the tests' notation, without its final NUL.
type received string

func (r received) header(name string) string {
	head, _, _ := strings.Cut(string(r), "||")
	_, rest, _ := strings.Cut(head, "|"+name+":")
	value, _, _ := strings.Cut(rest, "|")
	return value
}

var contentLength = regexp.MustCompile(`\ncontent-length:(\d+)\n`)

func (p *peer) read() received {
	p.t.Helper()
	text := ""
	for !strings.HasSuffix(text, "\n\n") {
		line, err := p.in.ReadString('\n')
		if err != nil {
			p.t.Fatalf("after %q: %v", text+line, err)
		}
		text = strings.TrimLeft(text+line, "\n")
	}
	length := 0
	if m := contentLength.FindStringSubmatch(text); m != nil {
		length, _ = strconv.Atoi(m[1])
	}
	body := ""
	for len(body) <= length {
		more, err := p.in.ReadString(0)
		if err != nil {
			p.t.Fatalf("after %q: %v", text+body+more, err)
		}
		body += more
	}
	return received(strings.NewReplacer("\n", "|", "\x00", "@").Replace(text + body[:len(body)-1]))
}

// expect reads a frame that must have the command and contain all the parts.
func (p *peer) expect(command string, parts ...string) received {
	p.t.Helper()
	got := p.read()
	for _, part := range parts {
		absent, negated := strings.CutPrefix(part, "!")
		if strings.Contains(string(got)+"$", cmp.Or(absent, part)) == negated {
			p.t.Fatalf("got %.600s\nwant %.600s", got, part)
		}
	}
	if !strings.HasPrefix(string(got), command+"|") {
		p.t.Fatalf("got %.600s\nwant %s", got, command)
	}
	return got
}

// messages reads MESSAGE frames with these bodies.
func (p *peer) messages(bodies ...string) (got []received) {
	p.t.Helper()
	for _, body := range bodies {
		got = append(got, p.expect("MESSAGE", "||"+body+"$"))
	}
	return got
}

// closed waits for the broker to close the connection without a further frame.
func (p *peer) closed() {
	p.t.Helper()
	rest, err := p.in.ReadString(0)
	if err == nil || strings.TrimSpace(rest) != "" || strings.Contains(err.Error(), "timeout") {
		p.t.Fatalf("the connection is not closed: %q, %v", rest, err)
	}
}

// fill sends persistent text messages to a destination.
func (p *peer) fill(to string, bodies ...string) {
	p.t.Helper()
	for _, body := range bodies {
		p.do("SEND|persistent:true|destination:" + to + "||" + body + "@")
	}
}

// holds checks that a queue has exactly these messages, and consumes them.
func holds(t *testing.T, b *server.Broker, queue string, bodies ...string) []received {
	t.Helper()
	p := connect(t, b, "1.2")
	p.fill(queue, "the end")
	p.send("SUBSCRIBE|id:1|destination:" + queue + "||@")
	got := p.messages(append(bodies, "the end")...)
	p.do("DISCONNECT||@")
	return got
}
