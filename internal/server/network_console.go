package server

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"hopwire/internal/config"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/netio/address"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/server/keystores"
	"hopwire/internal/setup/configcheck"
	"hopwire/internal/web"
)

// This file serves HTTPOptions.NetworkConsole. That port shares no key, user, peer or certificate
// authority with the first port, the transport connectors or the bridges.

func (s *Setup) besideConfig(name string) string {
	return filepath.Join(filepath.Dir(s.file), name)
}

// networkConsolePlan returns nil if the options ask for no network console.
func (s *Setup) networkConsolePlan() (*config.Web, error) {
	text := s.options.HTTP.NetworkConsole
	if text == "" {
		return nil, nil
	}
	plan, err := s.readNetworkConsole(text)
	if err != nil {
		return nil, fmt.Errorf("%w: the network console at %s: %w", ErrRefused, address.Shown(text), err)
	}
	return plan, nil
}

func (s *Setup) readNetworkConsole(text string) (*config.Web, error) {
	port, scheme, isValid := parseAddress(text, defaultHTTPPort)
	if !isValid || cmp.Or(scheme, "https") != "https" || port.Port > math.MaxUint16 {
		return nil, errors.New("write HOST:PORT in " + config.NetworkConsoleVariable)
	}
	if s.file == "" {
		return nil, errors.New("its files lie beside the configuration file, and there is none")
	}
	port.Keys = &keystore.Files{KeyStore: s.besideConfig(config.NetworkConsoleKey)}
	keys, err := keystore.Open(*port.Keys)
	if err != nil {
		return nil, err
	}
	plan := &config.Web{Ports: []config.WebPort{port},
		Users:  s.besideConfig(config.NetworkConsoleUsers),
		Admins: []string{"admin", "admins"}, Readers: []string{web.AnyRole}}
	if name := certifiedName(keys.Credentials().Certificates[0].Certificate[0]); port.Port != 0 {
		plan.PublicURL = "https://" + net.JoinHostPort(name, strconv.Itoa(port.Port))
	}
	_, err = configcheck.WebFiles(plan, false)
	return plan, err
}

// certifiedName returns the name by which other brokers can verify the owner of a certificate. The
// machine's own name may differ from it.
func certifiedName(der []byte) string {
	const local = "localhost"
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return local
	}
	names := slices.Clone(certificate.DNSNames)
	for _, ip := range certificate.IPAddresses {
		names = append(names, ip.String())
	}
	if slices.Contains(names, certificate.Subject.CommonName) { // the other names are aliases
		return certificate.Subject.CommonName
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == local })
	return cmp.Or(append(names, local)...)
}

func (s *Setup) networkConsolePeers(keys *keystores.Set) allbrokers.Options {
	trusted := keystore.Files{TrustStore: s.besideConfig(config.NetworkConsoleTrust)}
	return allbrokers.Options{File: s.besideConfig(config.NetworkConsolePeers),
		TLS: peersTLS(keys, trusted), Encrypted: true, HasLogin: true}
}

// openNetworkConsole returns nil if the options ask for no network console.
func (s *Setup) openNetworkConsole(b *Broker, waiting *slave) (*httpPort, error) {
	plan, err := s.networkConsolePlan()
	if plan == nil {
		return nil, err
	}
	at := s.options.HTTP.NetworkConsole
	return s.openPort(b, waiting, plan, &HTTPOptions{Address: at, NetworkConsole: at},
		s.networkConsolePeers(b.keys))
}
