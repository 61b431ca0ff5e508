package transport

import (
	"testing"
	"time"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// A pause after each read would limit a consumer over TLS to a few acknowledgements a millisecond.
func TestAReaderOverTLSDoesNotPauseWhileRecordsWait(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	must.Get(client.Write([]byte("ack")))(t)
	wait.For(t, wait.Timeout, "the record in the socket", func() (string, bool) {
		return "", pollInput(server.socket().Conn).Pending
	})
	ended := make(chan error, 1)
	go func() {
		server.Pause(time.Hour)
		ended <- nil
	}()
	must.OK(t, next(t, ended))
}
