package sessions

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// records has the prefixes of a table's keys.
type records struct{ sessions, directory string }

var (
	mqttRecords = records{sessions: "mqtt/", directory: "mqtt-peer/"}
	jmsRecords  = records{sessions: "jms1/", directory: "jms1-peer/"} // 1 is their version
)

// The parts of the keys; see the package comment.
const (
	numberBytes     = 16
	subscriptionKey = "/s/"
	receivedKey     = "/i/"
	flightKey       = "/o/"
	historyKey      = "/c/"
	endedKey        = "/u/"
)

func idKey(kind string, id uint16) string { return kind + strconv.Itoa(int(id)) }

// put writes a record if the session is stored. value is a struct of this package.
func (s *Session) put(key string, value any) {
	if s.Stored() {
		text, _ := json.Marshal(value) // these structs have only strings and numbers
		s.t.journal.PutRecord(s.key+key, text, nil)
	}
}

func (s *Session) delete(key string) {
	if s.Stored() {
		s.t.journal.DeleteRecord(s.key + key)
	}
}

// save writes the header record. If the session outlives its connection and is not stored yet, save
// also assigns its key and writes its subscriptions.
func (s *Session) save() {
	if !s.Stored() && s.header.Expiry > 0 && s.t.rt.Persistent {
		s.key = fmt.Sprintf("%s%016x", s.t.records.sessions, s.t.rt.Rand())
		for _, sub := range s.Subscriptions() {
			s.put(subscriptionKey+sub.Filter, sub)
		}
		for _, filter := range slices.Sorted(maps.Keys(s.ended)) {
			s.put(endedKey+filter, s.ended[filter])
		}
	}
	s.put("", &s.header)
}

// erase deletes the records of a session that has no subscriptions.
func (s *Session) erase() {
	if !s.Stored() {
		return
	}
	s.forgetPacketIDs()
	s.settle()
	s.delete("")
	s.key = ""
}

func (s *Session) forgetReceived() {
	for _, id := range slices.Sorted(maps.Keys(s.received)) {
		s.Forget(id)
	}
}

func (s *Session) forgetPacketIDs() {
	s.forgetReceived()
	for _, f := range s.Flights() {
		s.Finish(f)
	}
}

// Restore recreates the sessions from a store's records, which must be sorted by key. The
// destinations must have been restored first.
func (t *Table) Restore(records []store.Record) {
	t.directory.restore(records)
	headerKeyBytes := len(t.records.sessions) + numberBytes
	var all []*Session
	for _, r := range records {
		if !strings.HasPrefix(r.Key, t.records.sessions) {
			continue
		}
		err := r.Damage
		switch {
		case err != nil:
		case len(r.Key) == headerKeyBytes:
			var h header
			if err = json.Unmarshal(r.Value, &h); err == nil && t.byClientID[h.ClientID] == nil {
				s := t.create(h.ClientID)
				s.header, s.key = h, r.Key
				all = append(all, s)
				continue
			}
		case len(all) > 0 && strings.HasPrefix(r.Key, all[len(all)-1].key):
			if err = all[len(all)-1].restore(r.Key[headerKeyBytes:], r.Value); err == nil {
				continue
			}
		}
		t.journal.DeleteRecord(r.Key)
		if err != nil {
			t.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable,
				Text: "a part of an MQTT session is lost: " + err.Error()})
		}
	}
	for _, s := range append(all, t.adopt()...) {
		if s.header.OfflineSince == 0 {
			s.header.OfflineSince = t.rt.Wall()
			s.put("", &s.header)
		}
		if s.jms != nil {
			s.restoreSubscriber()
			t.directory.stored = max(t.directory.stored, s.header.Stamp)
		}
		t.scheduleExpiry(s)
		s.restoreMove()
		t.directory.active = true
	}
}

var errMalformed = errors.New("its record is malformed")

func (s *Session) restore(key string, value []byte) error {
	switch {
	case strings.HasPrefix(key, subscriptionKey):
		sub := &Subscription{}
		if json.Unmarshal(value, sub) != nil || sub.QoS > 2 {
			return errMalformed
		}
		sub.Stamp = cmp.Or(sub.Stamp, s.header.Stamp) // a released broker has stored none
		s.add(sub)
	case strings.HasPrefix(key, historyKey):
		number, filter, _ := strings.Cut(key[len(historyKey):], "/")
		n, err := strconv.ParseUint(number, 10, 24)
		if err != nil {
			return errMalformed
		}
		h := s.ensureHistory(filter)
		h.Merge([2][]byte{nil, value}, math.MaxInt)
		h.records = max(h.records, int(n)+1)
	case strings.HasPrefix(key, endedKey):
		var stamp roaming.Stamp
		if json.Unmarshal(value, &stamp) != nil {
			return errMalformed
		}
		if s.ended == nil {
			s.ended = map[string]roaming.Stamp{}
		}
		s.ended[key[len(endedKey):]] = stamp
	case strings.HasPrefix(key, flightKey):
		f := &Flight{}
		if json.Unmarshal(value, f) != nil || f.ID == 0 {
			return errMalformed
		}
		s.addFlight(f)
	default:
		id, err := strconv.ParseUint(strings.TrimPrefix(key, receivedKey), 10, 16)
		if err != nil {
			return errMalformed
		}
		if s.received == nil {
			s.received = map[uint16]string{}
		}
		s.received[uint16(id)] = string(value)
	}
	return nil
}

// adopt finds the durable subscriptions and queues that are named like ActiveMQ's MQTT
// subscriptions but belong to no session, because they were imported or a record was lost. It adds
// each to its client's session, and returns the sessions that it had to create. Those sessions are
// stored when their clients connect.
func (t *Table) adopt() (created []*Session) {
	if t.records == jmsRecords {
		return t.adoptDurables()
	}
	for _, d := range t.dests.All() {
		var clientID string
		var sub Subscription
		var ok bool
		if d.Durable != nil {
			clientID = d.Durable.Key.ClientID
			sub, ok = parseDurable(d.Durable.Key.Name, d.Name)
			ok = ok && d.Durable.Metadata.Peer == ""
		} else if d.IsPlainQueue() {
			clientID, sub, ok = parseQueue(d.Name.Name)
		}
		if !ok {
			continue
		}
		s := t.byClientID[clientID]
		if s == nil {
			s = t.create(clientID)
			s.header.Expiry = Never
			created = append(created, s)
		}
		if s.subscriptions[sub.Filter] == nil {
			s.set(&sub)
		}
	}
	return created
}
