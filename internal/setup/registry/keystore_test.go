package registry_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/wait"
)

// Earlier releases started on such files, because they never opened those connectors.
func TestABadKeyStoreStopsTheBrokerOnlyIfAnSSLConnectorNeedsIt(t *testing.T) {
	t.Parallel()
	damaged := filepath.Join(t.TempDir(), "damaged.p12")
	if err := os.WriteFile(damaged, []byte("not a key store"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{damaged, damaged + ".missing"} {
		for schemes, starts := range map[string]bool{"tcp wss auto+ssl": true, "wss ssl": false} {
			xml := `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">` +
				`<sslContext><sslContext keyStore="` + file + `"/></sslContext><transportConnectors>`
			for scheme := range strings.FieldsSeq(schemes) {
				xml += `<transportConnector uri="` + scheme + `://127.0.0.1:0"/>`
			}
			log := &wait.Output{}
			s := inproc.Parse(t, xml+`</transportConnectors></broker>`,
				server.Options{Log: inproc.Log(log)})
			b, err := s.Start(t.Context())
			if (err == nil) != starts {
				t.Errorf("%s with %s: the start gave %v", schemes, file, err)
			}
			if err != nil {
				continue
			}
			if len(b.Connectors()) != 1 || !strings.Contains(log.String(), file) {
				t.Errorf("%s with %s: open are %v, and the log is\n%s", schemes, file, b.Connectors(), log)
			}
			inproc.Stop(t, b)
		}
	}
}
