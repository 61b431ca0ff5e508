package clientrelay

import (
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"time"

	"hopwire/internal/netio/transport"
)

const (
	// maxIntroductionBytes has room for the 32 KiB of a TLS handshake and a root, in base64.
	maxIntroductionBytes = 64 << 10
	// introductionTimeout limits an introduction with its verdict.
	introductionTimeout = 5 * time.Second
)

// introduction is what a slave says about a client.
type introduction struct {
	Connector    string         `json:"connector"` // see Connector.Key
	Address      netip.AddrPort `json:"address"`
	TLS          bool           `json:"tls,omitempty"`
	Certificates [][]byte       `json:"certificates,omitempty"` // in DER, leaf first
	// Failure says why the client's TLS handshake has failed. The master only records that.
	Failure string `json:"failure,omitempty"`
	// Question is set by a master that asks the slave about the input of this client.
	Question bool `json:"question,omitempty"`
}

// verdict is the master's answer to an introduction. A slave takes an unknown one for refused.
type verdict byte

const (
	admitted    verdict = iota
	refused             // the master's log has the reason
	tryAgain            // the master is starting or stopping, or has not heard the slave lately
	noConnector         // the master has no open connector with that key

	// A slave's answers to a question.

	noInput
	inputPending // the client's socket has unread bytes
	inputEnded   // the client has closed its socket
)

func introductionOf(connector string, client *transport.Conn) *introduction {
	in := &introduction{Connector: connector, TLS: client.Encrypted()}
	in.Address, _ = netip.ParseAddrPort(client.RemoteAddr().String()) // it is a TCP address
	for _, c := range client.PeerCertificates() {
		in.Certificates = append(in.Certificates, c.Raw)
	}
	return in
}

// exchange sends the introduction, and returns the verdict.
func (in *introduction) exchange(master io.ReadWriter) (verdict, error) {
	text, err := json.Marshal(in)
	if err != nil {
		return refused, err
	}
	length := binary.BigEndian.AppendUint32(nil, uint32(len(text)))
	if _, err := master.Write(append(length, text...)); err != nil {
		return refused, err
	}
	answer := []byte{byte(refused)}
	_, err = io.ReadFull(master, answer)
	return verdict(answer[0]), err
}

// errInvalid is wrapped by the error for an introduction that has arrived, and cannot be used.
var errInvalid = errors.New("the description of the client is invalid")

// readIntroduction reads no byte beyond the introduction.
func readIntroduction(slave io.Reader) (*introduction, error) {
	var length uint32
	if err := binary.Read(slave, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	if length > maxIntroductionBytes {
		return nil, fmt.Errorf("%w: it has over %d bytes", errInvalid, maxIntroductionBytes)
	}
	text := make([]byte, length)
	if _, err := io.ReadFull(slave, text); err != nil {
		return nil, err
	}
	in := &introduction{}
	if err := json.Unmarshal(text, in); err != nil {
		return nil, fmt.Errorf("%w: %.200s", errInvalid, err.Error())
	}
	if !in.Address.IsValid() {
		return nil, fmt.Errorf("%w: it has no address", errInvalid)
	}
	return in, nil
}

// origin describes the client for the master's connector.
func (in *introduction) origin(member string) (transport.Origin, error) {
	o := transport.Origin{Member: member, Address: in.Address, TLS: in.TLS}
	for _, der := range in.Certificates {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return o, fmt.Errorf("%w: %w", errInvalid, err)
		}
		o.Certificates = append(o.Certificates, c)
	}
	return o, nil
}
