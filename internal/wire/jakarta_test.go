package wire

import (
	"testing"
	"testing/synctest"

	"hopwire/internal/message"
	"hopwire/openwire"
)

func TestAClientThatDoesNotTranslateGetsJakartaExceptions(t *testing.T) {
	for version, want := range map[string]string{
		"5.18.3": "javax.jms.InvalidClientIDException",
		"6.0.1":  "jakarta.jms.InvalidClientIDException",
		"6.1.0":  "javax.jms.InvalidClientIDException",
	} {
		inBubble(t, false, nil, func(b *bench) {
			f := b.hello(func(o *openwire.HelloOptions) {
				o.ProviderName, o.ProviderVersion = "ActiveMQ", version
			})
			f.listen()
			synctest.Wait()
			x := message.Exception(message.Errorf(message.InvalidClientID, "in use"))
			b.on(func() {
				b.s.Send(&message.Response{Correlation: 1, Exception: x})
				b.s.Send(&message.ConnectionError{Exception: x})
			})
			synctest.Wait()
			if len(f.heard) != 2 {
				t.Fatalf("%s got %s", version, f.kinds())
			}
			answer, failure := f.heard[0].(*openwire.ExceptionResponse).Exception.Class,
				f.heard[1].(*openwire.ConnectionError).Exception.Class
			if answer != want || failure != want {
				t.Errorf("%s got %s and %s, want %s", version, answer, failure, want)
			}
		})
	}
}
