package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"hopwire/internal/config"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/server/keystores"
	"hopwire/internal/web"
)

// httpPeersFile returns the path of the file that lists the other brokers' HTTP ports, or "".
func (s *Setup) httpPeersFile() string {
	besideConfig := ""
	if s.file != "" {
		besideConfig = filepath.Join(filepath.Dir(s.file), allbrokers.FileName)
	}
	return cmp.Or(s.options.HTTP.Peers, besideConfig)
}

// httpPeers returns how the broker reaches the HTTP ports of other brokers for an operator.
func (s *Setup) httpPeers(keys *keystores.Set) allbrokers.Options {
	o := allbrokers.Options{File: s.httpPeersFile(), TLS: peersTLS(keys, s.config.Broker().TLS)}
	if plan, _, _ := s.httpPlan(); plan != nil { // Check reports a mistake
		o.HasLogin = plan.HasLogin()
		o.Encrypted = strings.HasPrefix(plan.PublicURL, "https:") ||
			slices.ContainsFunc(plan.Ports, func(p config.WebPort) bool { return p.Keys != nil })
	}
	return o
}

func peersTLS(keys *keystores.Set, files keystore.Files) func(host string) (*tls.Config, error) {
	return func(host string) (*tls.Config, error) {
		stores, err := keys.Get(files)
		if err != nil {
			return nil, err
		}
		return tlsconfig.Client(stores.Credentials(), tlsconfig.Options{}, host).Config, nil
	}
}

// socketPeers returns the peers for a command on the broker's own machine. They are those of the
// network console, unless the operator has written a file of peers for the first port.
func (s *Setup) socketPeers(keys *keystores.Set) allbrokers.Options {
	_, missing := os.Stat(s.httpPeersFile())
	if missing != nil && s.options.HTTP.NetworkConsole != "" {
		return s.networkConsolePeers(keys)
	}
	return s.httpPeers(keys)
}

// socketAPI returns the JSON API for a control socket. It is built at its first request.
func (x *slave) socketAPI(ctx context.Context, subject operate.Subject) http.Handler {
	built := sync.OnceValue(func() http.Handler {
		return web.ForSocket(ctx, subject, web.Options{Log: x.log, Peers: x.setup.socketPeers(x.keys)})
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { built().ServeHTTP(w, r) })
}

// API implements control.APIServer.
func (x *slave) API() http.Handler { return x.socketAPI(x.ctx, x) }

// API implements control.APIServer.
func (m controlSubject) API() http.Handler { return m.asSlave.socketAPI(m.group.Context(), m) }
