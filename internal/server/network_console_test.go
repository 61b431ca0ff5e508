package server

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/config"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

func TestTheNetworkConsoleSharesNoUserAndNoAuthorityWithTheFirstPort(t *testing.T) {
	s, _ := withJetty(t, inMemory, "0", "old: old-secret, admin",
		Options{HTTP: HTTPOptions{FromFile: true, NetworkConsole: "127.0.0.1:0"}})
	s.file = s.config.File
	if _, err := s.Check(); err == nil || !strings.Contains(err.Error(), config.NetworkConsoleKey) {
		t.Errorf("without its files, the check returns %v", err)
	}
	ca := certs.NewCA(t, "console")
	for name, data := range map[string][]byte{
		config.NetworkConsoleKey:   ca.Issue("CN=mq1", certs.Hosts("127.0.0.1")).PEM(),
		config.NetworkConsoleTrust: ca.CertificatePEM(),
		config.NetworkConsoleUsers: []byte("new: new-secret, admin"),
	} {
		must.OK(t, os.WriteFile(filepath.Join(filepath.Dir(s.file), name), data, 0o600))
	}
	b := startUntilCleanup(t, s)
	urls := b.HTTPURLs()
	for _, c := range []struct{ url, login, want string }{
		{urls[0], "old:old-secret", "200"}, {urls[0], "new:new-secret", "401"},
		{urls[1], "new:new-secret", "200"}, {urls[1], "old:old-secret", "401"},
	} {
		url := strings.Replace(c.url, "//", "//"+c.login+"@", 1) + "api/v1/overview"
		if got := fetchTLS(url, ca.ClientConfig()); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s answers %.80s, want %s", url, got, c.want)
		}
	}

	trusts := func(h *httpPort) bool {
		address := strings.Trim(strings.TrimPrefix(urls[1], "https://"), "/")
		conn, err := tls.Dial("tcp", address, must.Get(h.options.Peers.TLS("127.0.0.1"))(t))
		return err == nil && conn.Close() == nil
	}
	if !trusts(b.networkConsole) {
		t.Error("the network console does not trust its own authority")
	}
	if trusts(b.http) { // it has the trust store of the bridges
		t.Error("the first port trusts the authority of the network console")
	}
}
