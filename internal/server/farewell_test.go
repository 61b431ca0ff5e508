package server

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"

	"hopwire/test/kit/must"
)

func TestThePeersLearnThatABrokerHasStoppedForItsDisk(t *testing.T) {
	t.Parallel()
	for cause, want := range map[syscall.Errno]string{
		syscall.EROFS: `"summary":"b has stopped, because its disk has become read-only`,
		syscall.EIO:   `"summary":"b has stopped, because its store has failed`,
	} {
		a := startLinked(t, "a", "", Options{})
		setup := must.Get(Parse(filepath.Join(t.TempDir(), "b.xml"), `<broker brokerName="b"
			xmlns="http://activemq.apache.org/schema/core" persistent="false"><transportConnectors>
			<transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors></broker>`,
			Options{NoControl: true, Log: slog.New(slog.DiscardHandler)}))(t)
		b := must.Get(setup.Start(t.Context()))(t)
		a.bridgeTo(linked{controlSubject{b}, t}, `duplex="true"`, "")
		a.shows("[a b a=b] []", a.outline)
		b.onFatal()(fmt.Errorf("write 000005.log: %w", cause))
		if b.Wait() == nil {
			t.Error("the broker has stopped without an error")
		}
		a.shows(want, a.attention)
	}
}
