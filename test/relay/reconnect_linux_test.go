package relay

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// generatedGroup runs the files of hopwire init --hosts, on loopback addresses of its own. It adds
// link stealing to STOMP, and MQTT without TLS, whose clients can reconnect much sooner.
type generatedGroup struct {
	hosts        []string
	applications string // the folder with the clients' password and certificate authority
	processes    map[string]*child.Process
	log          wait.Output
}

func startGeneratedGroup(t *testing.T) *generatedGroup {
	dir := filepath.Join(t.TempDir(), "prod")
	subnet := fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250))
	g := &generatedGroup{hosts: []string{subnet + "1", subnet + "2", subnet + "3"},
		applications: filepath.Join(dir, "applications"), processes: map[string]*child.Process{}}
	must.OK(t, broker.Command(t, "init", "--replicated", "--hosts", strings.Join(g.hosts, ","),
		dir).Run())
	for _, host := range g.hosts {
		file := filepath.Join(dir, host, "conf/activemq.xml")
		xml := strings.NewReplacer("<replicatedStore ", "<replicatedStore "+steady+" ",
			`name="stomp"`, `name="stomp" allowLinkStealing="true"`,
			"</transportConnectors>",
			`<transportConnector name="plain" uri="mqtt://`+host+`:18830"/></transportConnectors>`,
		).Replace(string(must.Get(os.ReadFile(file))(t)))
		must.OK(t, os.WriteFile(file, []byte(xml), 0o600))
		cmd := broker.Command(t, "start", file)
		cmd.Stdout = &g.log
		cmd.Stderr = &g.log
		g.processes[host] = child.Start(t, cmd)
		t.Cleanup(g.processes[host].Kill) // before its directory is removed
	}
	for _, host := range g.hosts {
		wait.For(t, wait.Timeout, "the last port of "+host, func() (string, bool) {
			c, err := net.Dial("tcp", host+":18830")
			if err == nil {
				c.Close()
			}
			return g.log.String(), err == nil
		})
	}
	return g
}

// dial opens a STOMP connection, and returns the CONNECT with which it can log in.
func (g *generatedGroup) dial(t *testing.T, host, clientID string) (_ *rawClient, connect string) {
	read := func(name string) []byte {
		return bytes.TrimSpace(must.Get(os.ReadFile(filepath.Join(g.applications, name)))(t))
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(read("ca.pem"))
	c := must.Get(tls.Dial("tcp", host+":61614", &tls.Config{RootCAs: trusted}))(t)
	t.Cleanup(func() { _ = c.Close() })
	must.OK(t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	return &rawClient{c, t, bufio.NewReader(c)}, fmt.Sprintf(
		"CONNECT\naccept-version:1.2\nlogin:app\npasscode:%s\nclient-id:%s\n\n", read("password"),
		clientID)
}

func (g *generatedGroup) logIn(t *testing.T, host, clientID string) *rawClient {
	c, connect := g.dial(t, host, clientID)
	c.send(connect)
	return c.expect("CONNECTED")
}

func TestShortLivedAndPollingClientsLoseNothingOnAnyMember(t *testing.T) {
	need.Slow(t)
	python := need.Python(t, "paho.mqtt")
	g := startGeneratedGroup(t)
	t.Run("Paho connects for each message", func(t *testing.T) {
		for port, count := range map[string]string{"8883": "18", "18830": "144"} {
			args := append([]string{"testdata/publish_single.py", g.applications, port, count}, g.hosts...)
			if out, err := exec.CommandContext(t.Context(), python, args...).CombinedOutput(); err != nil {
				t.Errorf("port %s: %v\n%s", port, err, out)
			}
		}
	})
	for i, host := range g.hosts {
		t.Run("a worker polls", func(t *testing.T) { g.pollLikeStompPHP(t, host) })
		t.Run("a member is slow", func(t *testing.T) { g.leaveSlowMember(t, host, g.hosts[(i+1)%3]) })
	}
	if log := g.log.String(); strings.Contains(log, "LINK_STOLEN") {
		t.Errorf("no client had two connections, but the log says:\n%s", log)
	}
	t.Run("a silent connection is replaced", func(t *testing.T) {
		old := g.logIn(t, g.hosts[2], "silent")
		for _, host := range g.hosts {
			next := g.logIn(t, host, "silent")
			old.expect("allowLinkStealing")
			old = next
		}
	})
}

// leaveSlowMember closes a connection while its member stands still, and connects to another.
func (g *generatedGroup) leaveSlowMember(t *testing.T, slow, other string) {
	queue := "destination:/queue/slow." + slow
	old := g.logIn(t, slow, slow)
	next, connect := g.dial(t, other, slow)
	must.OK(t, g.processes[slow].Signal(syscall.SIGSTOP))
	old.send("SEND\n" + queue + "\n\nfirst")
	old.Close()
	next.send(connect)
	next.send("SEND\n" + queue + "\n\nsecond")
	next.send("SUBSCRIBE\nid:1\n" + queue + "\n\n")
	time.AfterFunc(6*conn.TransitTime, func() { _ = g.processes[slow].Signal(syscall.SIGCONT) })
	next.expect("CONNECTED").expect("first").expect("second")
}

// pollLikeStompPHP reads as that library does, 8 KiB at a time. Its worker would never see a frame
// that is complete in the buffer while the socket is empty.
func (g *generatedGroup) pollLikeStompPHP(t *testing.T, host string) {
	const receipt = "\nreceipt:0123456789abcdef0123456789abcdef\n\n"
	queue := "destination:/queue/polled." + host
	c := g.logIn(t, host, "worker"+host)
	c.in = bufio.NewReaderSize(c.Conn, 8192)
	confirmed := func(frame string) {
		c.send(frame + receipt)
		c.expect("RECEIPT")
		if rest := must.Get(c.in.Peek(c.in.Buffered()))(t); bytes.IndexByte(rest, 0) >= 0 {
			t.Fatalf("the read of the receipt has also taken %q", rest)
		}
	}
	for range 20 {
		confirmed("SEND\npersistent:true\n" + queue)
	}
	confirmed("SUBSCRIBE\nid:1\nack:client\nactivemq.prefetchSize:1\n" + queue)
	for range 20 {
		_, headers, _ := strings.Cut(must.Get(c.in.ReadString(0))(t), "\nack:")
		id, _, _ := strings.Cut(headers, "\n")
		confirmed("ACK\nid:" + id)
	}
}
