package messaging

import (
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

// A thread that has all its messages releases the prefetched ones to the other threads.
func TestAFinishedThreadReleasesItsPrefetchedMessages(t *testing.T) {
	b := inproc.Start(t, `<broker brokerName="b" persistent="false"/>`, server.Options{})
	conn, err := client.Dial(t.Context(), "tcp://b", client.WithDialer(b.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	s, err := conn.Session(t.Context(), client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Producer(t.Context(), client.Queue("Q"))
	if err != nil {
		t.Fatal(err)
	}
	for range 10 {
		if err := p.Send(t.Context(), client.NewText("x")); err != nil {
			t.Fatal(err)
		}
	}
	c := &Consumer{BatchSize: 10, Wait: wait.Timeout}
	for _, name := range []string{"consumer-1", "consumer-2"} {
		n, _, err := c.receive(t.Context(), conn, client.Queue("Q"), client.AutoAck, name, 5,
			func(*client.Message) error { return nil })
		if n != 5 || err != nil {
			t.Errorf("%s: %d of 5, %v", name, n, err)
		}
	}
}
