package policy

import (
	"testing"

	"hopwire/internal/domain/message"
)

func TestAPathSeparatorBecomesADot(t *testing.T) {
	for _, c := range []struct{ separator, name, want string }{
		{"/", "queue://a/b/>", "queue://a.b.>"},
		{"/", "topic:///a// b /", "topic://a.b"},
		{"/", "queue://a.b", "queue://a.b"},
		{"/", "queue://a/b,topic://c/d,e", "queue://a.b,topic://c.d,e"},
		{"::", "queue://a::b:c", "queue://a.b.c"},
		{"::", "queue://a:b", "queue://a:b"},
		{":", "temp-queue://ID:host-1:1:1", "temp-queue://ID:host-1:1:1"},
		{"", "queue://a/b", "queue://a/b"},
	} {
		from, _ := message.ParseDestination(c.name, message.Queue)
		want, _ := message.ParseDestination(c.want, message.Queue)
		if got := PathSeparator(c.separator).Convert(from); got != want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
