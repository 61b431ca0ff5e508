// Package spokes remembers the brokers whose bridge to this broker has ended. Only they have the
// network connector, so without this record a spoke that has stopped, or is away when its hub
// restarts, would be unknown while messages wait for it.
//
// It also remembers to whom this broker's own connectors have led, so that a peer that is down
// keeps its name when this broker restarts.
//
// The record serves only status, the map and explain. Nothing is forwarded or kept because of it,
// and a record that cannot be read counts as empty.
package spokes

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// MetaName is the name of the record among the store's metadata.
const MetaName = "spokes"

// Limits of the record. The spokes that have left last are kept.
const (
	version   = 1
	maxSpokes = 2000
	maxAge    = 30 * 24 * time.Hour
	// maxQueueBytes limits the names of all spokes' queues together.
	maxQueueBytes = 512 << 10
	// maxNameBytes limits the names and ids of one spoke together.
	maxNameBytes = 1000
)

// Spoke is a bridge that another broker has made to this one, as it was when it ended.
type Spoke struct {
	Name      string           `json:"name"`
	ID        message.BrokerID `json:"id"`
	Hopwire   bool             `json:"hopwire,omitempty"`
	Connector string           `json:"connector,omitempty"`
	// ClientID is that of its subscriptions on this broker. It is "" for a one-way bridge.
	ClientID string `json:"clientId,omitempty"`
	LeftMs   int64  `json:"leftMs"` // since 1970
	// Queues are those to which it was the last bridge to subscribe, when the record was encoded.
	Queues []string `json:"queues,omitempty"`
}

// Key identifies a spoke's bridge. It has no broker id, which may change.
type Key struct{ Name, Connector string }

// Key returns the key of the spoke's bridge.
func (s *Spoke) Key() Key { return Key{s.Name, s.Connector} }

// Record holds the spokes. The zero value is empty.
type Record struct {
	byKey   map[Key]Spoke
	dialled map[string]Dialled // by KeyOfAddresses
}

type stored struct {
	Version int                `json:"version"`
	Spokes  []Spoke            `json:"spokes"`
	Dialled map[string]Dialled `json:"dialled,omitempty"`
}

// Decode reads a result of Encode.
func Decode(data []byte) (r Record) {
	var x stored
	if json.Unmarshal(data, &x) == nil && x.Version == version {
		for _, s := range x.Spokes[:min(len(x.Spokes), maxSpokes)] {
			r.Add(s)
		}
		r.dialled = x.Dialled
	}
	return r
}

// Add records that a bridge has ended.
func (r *Record) Add(s Spoke) {
	if len(s.Name)+len(s.ID)+len(s.Connector)+len(s.ClientID) > maxNameBytes {
		return
	}
	if r.byKey == nil {
		r.byKey = map[Key]Spoke{}
	}
	r.byKey[s.Key()] = s
	if len(r.byKey) > maxSpokes {
		oldest := s
		for _, x := range r.byKey {
			if latestFirst(x, oldest) > 0 {
				oldest = x
			}
		}
		delete(r.byKey, oldest.Key())
	}
}

func latestFirst(x, y Spoke) int {
	return cmp.Or(cmp.Compare(y.LeftMs, x.LeftMs), cmp.Compare(x.Name, y.Name),
		cmp.Compare(x.Connector, y.Connector))
}

// Len returns the number of spokes.
func (r *Record) Len() int { return len(r.byKey) }

// All returns the spokes, first those that have left last. Some may have come back since.
func (r *Record) All(nowMs int64) []Spoke {
	maps.DeleteFunc(r.byKey, func(_ Key, s Spoke) bool {
		return nowMs-s.LeftMs > maxAge.Milliseconds()
	})
	return slices.SortedFunc(maps.Values(r.byKey), latestFirst)
}

// Encode returns the record for the store. queues has the names of the queues by client id.
func (r *Record) Encode(nowMs int64, queues map[string][]string) ([]byte, error) {
	all, budget := r.All(nowMs), maxQueueBytes
	for i := range all {
		all[i].Queues = nil
		for _, name := range queues[all[i].ClientID] {
			budget -= len(name)
			if budget >= 0 {
				all[i].Queues = append(all[i].Queues, name)
			}
		}
	}
	return json.Marshal(stored{version, all, r.dialled})
}
