package amqp_test

import (
	"strings"
	"testing"

	"hopwire/internal/front/amqp/codec"
)

var oversized = strings.Repeat("x", 2000)

func limited(mode codec.SenderMode) codec.Attach {
	a := source("q")
	a.MaxMessageSize = 1000
	a.SenderMode = mode
	return a
}

func TestAReceiverThatAcceptsMoreThanItsLimitGetsEveryMessage(t *testing.T) {
	b := start(t, "", "")
	publish(t, b, "q", "1", oversized, "3")
	p := connect(t, b)
	p.receiver(limited(codec.Mixed), 10)
	for _, body := range []string{"1", oversized, "3"} {
		p.send(settle(p.message(body, 0).id, accepted))
	}
	p.sync()
	holds(t, b, "q", "")
}

func TestAMessageThatAReceiverRefusesAsTooLargeIsKeptAndWithheld(t *testing.T) {
	refusal := codec.Errorf(codec.MessageSizeExceeded, "too large")
	for name, refuse := range map[string]func(p *peer, link uint32){
		"detach": func(p *peer, link uint32) {
			p.send(&codec.Detach{Handle: link, Closed: true, Error: refusal})
			skipTo[*codec.Detach](p)
		},
		"end": func(p *peer, _ uint32) {
			p.send(&codec.End{Error: refusal})
			skipTo[*codec.End](p)
		},
		"close": func(p *peer, _ uint32) {
			p.send(&codec.Close{Error: refusal})
			skipTo[*codec.Close](p)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t, "", "")
			for _, mode := range []codec.SenderMode{codec.Mixed, codec.Settled} {
				publish(t, b, "q", oversized, "small")
				p := connect(t, b)
				link := p.receiver(limited(mode), 1)
				p.message(oversized, 0)
				refuse(p, link)

				p = connect(t, b)
				link = p.receiver(limited(codec.Settled), 0)
				p.wantBodies(p.drain(link), "small")
				p.send(&codec.Detach{Handle: link, Closed: true})
				skipTo[*codec.Detach](p)

				p.receiver(source("q"), 1)
				p.send(settle(p.receive(expect[*codec.Transfer](p)).id, accepted))
				p.sync()
			}
			holds(t, b, "q", "")
		})
	}
}
