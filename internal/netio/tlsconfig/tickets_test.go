package tlsconfig

import (
	"crypto/tls"
	"testing"
)

func TestOnlyJavaGetsATicketWithTLS13(t *testing.T) {
	hello := &tls.ClientHelloInfo{SupportedVersions: []uint16{tls.VersionTLS13, tls.VersionTLS12}}
	if takesTicket(hello) {
		t.Error("an unknown client gets a ticket")
	}
	hello.Extensions = []uint16{statusRequestV2}
	if !takesTicket(hello) {
		t.Error("Java's client gets no ticket")
	}
}
