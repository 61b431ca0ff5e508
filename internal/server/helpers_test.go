package server

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/rundir"
)

// file writes a configuration with a broker of these attributes and content.
func file(t *testing.T, attributes, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "activemq.xml")
	text := `<beans xmlns="http://www.springframework.org/schema/beans">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="b" ` + attributes + `>
` + content + `
</broker></beans>`
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func load(t *testing.T, attributes, content string) (*Setup, error) {
	t.Helper()
	return Load(file(t, attributes, content), Options{Log: slog.New(slog.DiscardHandler)})
}

func networkXML(attributes, content string) string {
	return `<networkConnectors><networkConnector ` + attributes + `>` + content +
		`</networkConnector></networkConnectors>`
}

// named returns the setup of a broker with that name and dataDirectory.
func named(t *testing.T, name, data, content string) *Setup {
	t.Helper()
	text := `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="` + name +
		`" dataDirectory="` + data + `">` + content + `</broker>`
	s, err := Parse(filepath.Join(t.TempDir(), "a.xml"), text,
		Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// warnings returns the result of Check as one text.
func warnings(t *testing.T, s *Setup) string {
	t.Helper()
	lines, err := s.Check()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(lines, "\n")
}

// run starts the broker of a file and stops it at the end of the test.
func run(t *testing.T, attributes, content string, o Options) *Broker {
	t.Helper()
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s, err := Load(file(t, attributes, content), o)
	if err != nil {
		t.Fatal(err)
	}
	return startUntilCleanup(t, s)
}

// startUntilCleanup is inproc.Run, which imports this package.
func startUntilCleanup(t *testing.T, s *Setup) *Broker {
	t.Helper()
	if !s.options.NoControl {
		rundir.Use(t)
	}
	b := must.Get(s.Start(context.Background()))(t)
	t.Cleanup(func() { end(t, b) })
	return b
}

// end stops a broker and waits for it.
func end(t *testing.T, b *Broker) {
	t.Helper()
	b.Stop()
	if err := b.Wait(); err != nil {
		t.Error(err)
	}
}

// roundTrip sends one message to an embedded broker and receives it.
func roundTrip(ctx context.Context, t *testing.T, b *Broker) {
	t.Helper()
	conn, err := client.Dial(ctx, "tcp://inside", client.WithDialer(b.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Producer(ctx, client.Queue("Q"))
	if err == nil {
		err = p.Send(ctx, client.NewText("x"))
	}
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.Consumer(ctx, client.Queue("Q"))
	if err == nil {
		_, err = c.Receive(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
}
