package bridge

import (
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
)

var errRefused = message.Errorf(message.Unavailable, "refused")

func threeAddresses(o *options.Options) { o.URIs = []string{"tcp://a:1", "tcp://b:1", "tcp://c:1"} }

// dialled checks the hosts of all dials so far, such as "abc".
func (w *world) dialled(want string) {
	w.t.Helper()
	got := ""
	for _, d := range w.dialer.dials {
		got += strings.Trim(strings.TrimPrefix(d.uri, "tcp://"), ":1")
	}
	if got != want {
		w.t.Fatalf("dialled %q, want %q", got, want)
	}
}

// refuseDial fails the last dial, and advances to the next.
func (w *world) refuseDial() {
	w.dialer.last().down(errRefused)
	w.env.advance(w.waitOf())
}

func TestASilentAddressHoldsUpNeitherItsRoundNorTheNext(t *testing.T) {
	w := newWorld(t, threeAddresses)
	w.c.Start()
	silent := w.dialer.last()
	w.env.advance(initialHeadStart - time.Millisecond)
	w.dialled("a")
	w.env.advance(time.Millisecond)
	w.dialled("ab")
	w.refuseDial()
	w.refuseDial()
	w.dialled("abcb")
	if silent.cancelled {
		t.Fatal("the first address has lost its chance")
	}
	w.connect(Hello{})
	w.consume(1, "Q")
	w.state(Running)
	if s := w.c.Status(); s.URI != "tcp://b:1" || !silent.cancelled {
		t.Errorf("linked to %s; the other dial is cancelled: %t", s.URI, silent.cancelled)
	}
}

func TestASlowAddressIsNotGivenUp(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		threeAddresses(o)
		o.MaxReconnectAttempts = 1
	})
	w.c.Start()
	slow := w.dialer.last()
	w.env.advance(initialHeadStart)
	for range 6 {
		w.refuseDial()
	}
	link := &fakeLink{}
	slow.up(link, Hello{})
	w.state(RemoteInfo)
	if s := w.c.Status(); s.URI != "tcp://a:1" || link.closed != "" || !w.dialer.last().cancelled {
		t.Errorf("linked to %s, closed for %q", s.URI, link.closed)
	}
}

func TestAQuickAddressThatRefusesTheLinkDoesNotKeepASlowOneOut(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.URIs = []string{"tcp://a:1", "tcp://b:1"} })
	w.c.Start()
	w.env.advance(initialHeadStart)
	w.dialer.last().up(&fakeLink{}, Hello{})
	w.refuseDial()
	w.env.advance(2*initialHeadStart - time.Millisecond)
	w.dialled("aba")
	w.env.advance(time.Millisecond)
	w.dialled("abab")
}

func TestSilentAddressesEndInAFailureAndLeaveNothingBehind(t *testing.T) {
	for name, end := range map[string]func(*world){
		"stopped":  func(w *world) { w.c.Stop(nil) },
		"given up": func(w *world) { w.env.advance(dialTimeout) },
	} {
		w := newWorld(t, func(o *options.Options) {
			threeAddresses(o)
			o.MaxReconnectAttempts = 1
		})
		w.c.Start()
		w.env.advance(5 * time.Second)
		w.dialled("abc")
		end(w)
		w.state(Stopped)
		for _, d := range w.dialer.dials {
			if !d.cancelled {
				t.Errorf("%s: the dial of %s goes on", name, d.uri)
			}
		}
		if n := w.env.Pending(); n != 0 {
			t.Errorf("%s: %d timers are left", name, n)
		}
	}
}
