package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestPortZeroSelectsAFreePortAndReportsIt(t *testing.T) {
	b := run(t, `persistent="false"`, `<transportConnectors>
		<transportConnector name="a" uri="tcp://127.0.0.1:0"/>
		<transportConnector name="b" uri="nio://127.0.0.1:0?maximumConnections=9"/>
	</transportConnectors>`, Options{})
	seen := map[string]bool{}
	for _, at := range b.Connectors() {
		_, address, _ := strings.Cut(at.Address, "://")
		_, port, err := net.SplitHostPort(address)
		if err != nil || port == "0" || port == "61616" || seen[port] {
			t.Errorf("%s: not a port of its own", at.Address)
		}
		seen[port] = true
		c, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
	if len(seen) != 2 {
		t.Errorf("the connectors are %q", b.Connectors())
	}
}

func TestConnectorsWithoutAutoStartStayClosedAndStopped(t *testing.T) {
	address := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	b := run(t, `persistent="false"`, `<transportConnectors>
		<transportConnector name="shut" uri="tcp://`+address+`" autoStart="false"/>
		<transportConnector name="open" uri="tcp://127.0.0.1:0"/>
	</transportConnectors>`+networkXML(`name="still" autoStart="false"
		uri="static:(tcp://127.0.0.1:1?wireFormat.version=9)"`, ""), Options{Compat: 6})
	if c, err := net.Dial("tcp", address); err == nil {
		c.Close()
		t.Errorf("%s is open", address)
	}
	if c := b.Connectors(); len(c) != 1 || c[0].Name != "open" {
		t.Errorf("the connectors are %q", c)
	}
	bridges := b.Bridges()
	if len(bridges) != 1 || bridges[0].State != "STOPPED" {
		t.Errorf("the bridges are %+v", bridges)
	}
	if uri := bridges[0].URI; uri != "tcp://127.0.0.1:1" {
		t.Errorf("the bridge leads to %s, want an address without options", uri)
	}
}

func TestConnectorsWithoutAutoStartGetANotice(t *testing.T) {
	s, err := Load(file(t, "", `<transportConnectors>
		<transportConnector name="shut" uri="tcp://127.0.0.1:0" autoStart="false"/>
	</transportConnectors>`+networkXML(`name="still" autoStart="false" uri="static:(tcp://h:1)"`, "")),
		Options{Compat: 6})
	if err != nil {
		t.Fatal(err)
	}
	notices := strings.Join(s.Notices(), "\n")
	for _, want := range []string{
		"connector shut is not opened", "network connector still stays stopped",
	} {
		if !strings.Contains(notices, want) {
			t.Errorf("no notice that %s: %s", want, notices)
		}
	}
}

func TestAStoreWithDestinationsKeepsItsBrokersID(t *testing.T) {
	dir := t.TempDir()
	started := func(attributes, content string) error {
		s, err := load(t, `dataDirectory="`+dir+`" `+attributes, content)
		if err != nil {
			t.Fatal(err)
		}
		b, err := s.Open(t.Context())
		if err != nil {
			return err
		}
		b.Stop()
		return b.Wait()
	}
	const queue = `<destinations><queue physicalName="q"/></destinations>`
	for i, c := range []struct {
		attributes, content string
		refused             bool
	}{
		{`brokerId="ID:one"`, "", false},
		{`brokerId="ID:two"`, queue, false}, // nothing was there
		{`brokerId="ID:three"`, queue, true},
		{"", queue, false},
		{`brokerId="ID:two"`, queue, false},
		{`brokerId="ID:three" deleteAllMessagesOnStartup="true"`, queue, false},
		{`brokerId="ID:two"`, "", true},
	} {
		err := started(c.attributes, c.content)
		if refused := errors.Is(err, ErrRefused); refused != c.refused || err != nil && !refused {
			t.Errorf("start %d, %s: %v", i, c.attributes, err)
		}
		if err != nil && (strings.Contains(err.Error(), "\n") ||
			!strings.Contains(err.Error(), "activemq.xml:2:")) {
			t.Errorf("not one line with a place: %v", err)
		}
	}
}

func TestAnAddressIsShownAsTheFileSaysItWithTheRealPort(t *testing.T) {
	b := run(t, `persistent="false"`, `<transportConnectors>
		<transportConnector name="any" uri="tcp://0.0.0.0:0?maximumConnections=9"/>
	</transportConnectors>`, Options{})
	st, err := b.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	shown := st.Connectors[0].Address
	if !regexp.MustCompile(`^tcp://0\.0\.0\.0:[1-9]\d+$`).MatchString(shown) ||
		!slices.Equal(b.Connectors(), []manage.Connector{{Name: "any", Address: shown}}) {
		t.Errorf("the address is %s, at start %q", shown, b.Connectors())
	}
}

func TestAnUnsupportedConnectorIsLoggedAndListed(t *testing.T) {
	var log strings.Builder
	b := run(t, `persistent="false"`, `<transportConnectors>
		<transportConnector name="told" uri="tcp://127.0.0.1:0" discoveryUri="zeroconf://default"/>
	</transportConnectors>
	<networkConnectors>
		<networkConnector name="group" uri="zeroconf://default"/>
		<ldapNetworkConnector name="folk"/>
		<multicastNetworkConnector/>
	</networkConnectors>`, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	bridges := b.Bridges() // answered behind all that the start logs
	for _, want := range []string{
		`:7:\d+: network connector group never connects: discovery by zeroconf is not supported`,
		`:8:\d+: network connector folk never connects`,
		`:9:\d+: network connector multicastNetworkConnector never connects`,
		`:4:\d+: connector told is not announced: only multicast is supported`,
	} {
		if !regexp.MustCompile(`level=WARN msg="[^\n]*` + want).MatchString(log.String()) {
			t.Errorf("no warning %s in\n%s", want, log.String())
		}
	}
	var names []string
	for _, n := range bridges {
		names = append(names, n.Name+" "+n.State+" "+n.Error)
	}
	want := "group NOT_HONOURED line 7: discovery by zeroconf is not supported"
	if len(names) != 3 || names[0] != want {
		t.Errorf("the bridges are %q, the first should be %q", names, want)
	}
}

func TestLeftoverKahaDBJournalsAreCounted(t *testing.T) {
	dir := t.TempDir()
	for n, want := range []string{"", "1 KahaDB journal (2 KiB)", "2 KahaDB journals (4 KiB)"} {
		if n > 0 {
			name := filepath.Join(dir, fmt.Sprintf("db-%d.log", n))
			if err := os.WriteFile(name, make([]byte, 2000), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		line := warnings(t, named(t, "b", t.TempDir(),
			`<persistenceAdapter><kahaDB directory="`+dir+`"/></persistenceAdapter>`))
		if line != "" != (n > 0) || !strings.Contains(line, want) {
			t.Errorf("%d files: %q, want %q", n, line, want)
		}
	}
}

func TestExplainShowsWhyABridgeIsDownAndItsNextTry(t *testing.T) {
	uri := fmt.Sprint("tcp://127.0.0.1:", broker.FreePort(t))
	b := run(t, `persistent="false"`, `<destinations><queue physicalName="Q"/></destinations>
		<networkConnectors><networkConnector name="n" uri="static:(`+uri+`)"/></networkConnectors>`,
		Options{})
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	for {
		x, err := b.Explain(ctx, "Q", "")
		if err != nil {
			t.Fatal(err)
		}
		if len(x.Ways) != 1 || x.Ways[0].Reason != "BRIDGE_DOWN" {
			t.Fatalf("explained by %+v", x.Ways)
		}
		if w := x.Ways[0]; w.State == "BACKOFF" && w.NextTryMs > 0 {
			if !strings.Contains(w.Error, uri) || w.Attempt == 0 {
				t.Errorf("explained by %+v", w)
			}
			return
		}
	}
}

func TestConnectionsThatAreRefusedAreCounted(t *testing.T) {
	b := run(t, `persistent="false"`, `<transportConnectors><transportConnector`+
		` uri="tcp://127.0.0.1:0?maximumConnections=1"/></transportConnectors>`,
		Options{NoControl: true})
	for range 3 {
		c, err := net.Dial("tcp", strings.TrimPrefix(b.Connectors()[0].Address, "tcp://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	wait.For(t, wait.Timeout, "two are counted", func() (string, bool) {
		st, err := b.Status(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range st.Reasons {
			if r.Reason == "CONNECTION_LIMIT" {
				return fmt.Sprint(r.Count), r.Count == 2
			}
		}
		return fmt.Sprint(st.Reasons), false
	})
}

// A cancelled context is reported as such, not as a stopped broker.
func TestStatusReportsACancelledContext(t *testing.T) {
	b, err := Embed(t.Context(), "b", Options{})
	if err != nil {
		t.Fatal(err)
	}
	gate := make(chan struct{})
	b.loop.Post(func() { <-gate })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = b.Status(ctx)
	close(gate)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
	b.Stop()
	if err := b.Wait(); err != nil {
		t.Error(err)
	}
}

// Without Options.Log, only warnings and errors are logged.
func TestAnEmbeddedBrokerIsQuietWithoutALog(t *testing.T) {
	var out strings.Builder
	was := slog.Default()
	defer slog.SetDefault(was)
	slog.SetDefault(slog.New(slog.NewTextHandler(&out, nil)))
	b, err := Embed(t.Context(), "quiet", Options{})
	if err != nil {
		t.Fatal(err)
	}
	b.log.Warn("something is wrong")
	end(t, b)
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "is wrong") {
		t.Errorf("the log has %q", got)
	}
}

// The error names the address and the cause once, however often it is wrapped.
func TestAPortInUseIsReportedOnce(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	uri := "tcp://" + taken.Addr().String()
	s, err := load(t, `persistent="false"`, `<transportConnectors>
		<transportConnector name="a" uri="`+uri+`"/></transportConnectors>`)
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Open(t.Context())
	why := regexp.QuoteMeta(uri) + `: address already in use; pid \d+ \(.*\) is using it$`
	want := `^\S+activemq\.xml:4:\d+: connector a: ` + why
	if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) ||
		message.KindOf(err) != message.Unavailable {
		t.Errorf("the error is %v, want %s", err, want)
	}
	if s, err = load(t, `persistent="false"`, `<transportConnectors><transportConnector uri="`+uri+
		`"/></transportConnectors>`); err != nil {
		t.Fatal(err)
	}
	want = `^\S+activemq\.xml:\d+:\d+: connector ` + why
	if _, err = s.Open(t.Context()); err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
		t.Errorf("without a name, the error is %v, want %s", err, want)
	}
}

func TestAStoppedSlaveLogsOnlyTheReason(t *testing.T) {
	t.Setenv("TMPDIR", need.ShortDir(t))
	path := file(t, `dataDirectory="`+t.TempDir()+`"`, "")
	holder, err := Load(path, Options{NoControl: true, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	b, err := holder.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer end(t, b)
	for _, stop := range []struct {
		why string
		do  func(cancel context.CancelFunc)
	}{
		{"requested by hopwire stop", func(context.CancelFunc) {
			var found []*control.Client
			wait.For(t, wait.Timeout, "on the list", func() (string, bool) {
				found, err = control.Running(t.Context())
				return fmt.Sprint(found, err), len(found) == 1
			})
			if err := found[0].Stop(t.Context()); err != nil {
				t.Error(err)
			}
		}},
		{"context canceled", func(cancel context.CancelFunc) { cancel() }},
	} {
		var log strings.Builder
		waits := make(chan struct{})
		slave, err := Load(path, Options{OnWait: func(string) { close(waits) },
			Log: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		opened := make(chan error, 1)
		go func() { _, err := slave.Open(ctx); opened <- err }()
		<-waits
		stop.do(cancel)
		if err := <-opened; err == nil {
			t.Error("the slave has opened")
		}
		cancel()
		if line := regexp.MustCompile(`(?m)msg="stopped while.*$`).FindString(log.String()); line !=
			`msg="stopped while waiting as slave" broker=b folder=`+slave.StoreDirectory()+` why=`+
				`"`+stop.why+`"` {
			t.Errorf("the log says %s in\n%s", line, log.String())
		}
	}
}
