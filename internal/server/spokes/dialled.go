package spokes

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// Dialled is the broker to which the last link of one of this broker's own bridges has led.
type Dialled struct {
	Name    string           `json:"name"`
	ID      message.BrokerID `json:"id"`
	Hopwire bool             `json:"hopwire,omitempty"`
	Duplex  bool             `json:"duplex,omitempty"`
}

// KeyOfAddresses identifies a bridge by its connector's name and its addresses, in any order. The
// key is a hash, because an address may contain a password.
func KeyOfAddresses(connector string, uris []string) string {
	text := connector + "\n" + strings.Join(slices.Sorted(slices.Values(uris)), "\n")
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// Dialled returns the last peer of a bridge.
func (r *Record) Dialled(key string) (peer Dialled, isKnown bool) {
	peer, isKnown = r.dialled[key]
	return peer, isKnown
}

// SetDialled records the peer of a bridge, and reports whether that has changed the record.
func (r *Record) SetDialled(key string, peer Dialled) bool {
	if r.dialled[key] == peer || len(peer.Name)+len(peer.ID) > maxNameBytes {
		return false
	}
	if r.dialled == nil {
		r.dialled = map[string]Dialled{}
	}
	r.dialled[key] = peer
	return true
}

// KeepDialled forgets the peers of all bridges but those with the given keys.
func (r *Record) KeepDialled(keys []string) {
	maps.DeleteFunc(r.dialled, func(key string, _ Dialled) bool { return !slices.Contains(keys, key) })
}
