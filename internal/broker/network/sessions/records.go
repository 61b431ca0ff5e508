package sessions

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// records has the prefixes of a table's keys.
type records struct{ sessions, directory string }

var (
	mqttRecords = records{sessions: "mqtt/", directory: "mqtt-peer/"}
	jmsRecords  = records{sessions: "jms1/", directory: "jms1-peer/"} // 1 is the format's version
)

// The parts of the record keys, which doc.go lists under "Records".
const (
	numberBytes     = 16
	subscriptionKey = "/s/"
	receivedKey     = "/i/"
	flightKey       = "/o/"
	historyKey      = "/c/"
	endedKey        = "/u/"
)

// put writes a record if the session is stored. value is a struct of this package.
func (s *session) put(key string, value any) {
	if s.Stored() {
		text, _ := json.Marshal(value) // these structs have only strings and numbers
		s.t.journal.PutRecord(s.key+key, text, nil)
	}
}

func (s *session) delete(key string) {
	if s.Stored() {
		s.t.journal.DeleteRecord(s.key + key)
	}
}

// save writes the header record. If the session outlives its connection and is not stored yet, save
// also assigns its key and writes its subscriptions.
func (s *session) save() {
	if !s.Stored() && s.header.Expiry > 0 && s.t.rt.Persistent {
		s.key = fmt.Sprintf("%s%016x", s.t.records.sessions, s.t.rt.Rand())
		for _, sub := range s.Subscriptions() {
			s.put(subscriptionKey+sub.Filter, sub)
		}
		for _, filter := range slices.Sorted(maps.Keys(s.history.ended)) {
			s.put(endedKey+filter, s.history.ended[filter])
		}
	}
	s.put("", &s.header)
}

// erase deletes the records of a session that has no subscriptions.
func (s *session) erase() {
	if !s.Stored() {
		return
	}
	s.history.settle()
	s.delete("")
	s.key = ""
}

// recordReader reads a record that only the session's protocol knows. key lacks the session's key.
type recordReader func(s *session, key string, value []byte) error

// restore reads the directory and the sessions from a store's records, which must be sorted by key.
// The caller must resume each session.
func (t *table) restore(records []store.Record, ofClient recordReader) (all []*session) {
	t.directory.restore(records)
	headerKeyBytes := len(t.records.sessions) + numberBytes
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
				s.header = h
				s.key = r.Key
				all = append(all, s)
				continue
			}
		case len(all) > 0 && strings.HasPrefix(r.Key, all[len(all)-1].key):
			if err = all[len(all)-1].restore(r.Key[headerKeyBytes:], r.Value, ofClient); err == nil {
				continue
			}
		}
		t.journal.DeleteRecord(r.Key)
		if err != nil {
			t.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable,
				Text: "a part of an MQTT session is lost: " + err.Error()})
		}
	}
	return all
}

// resume starts the timers of a session after a restart, and continues its move.
func (s *session) resume() {
	h := &s.header
	if h.OfflineSince == 0 {
		h.OfflineSince = s.t.rt.Wall()
		s.put("", h)
	}
	s.t.scheduleExpiry(s)
	if h.Unsettled {
		s.history.askLater()
	}
	switch {
	case h.left():
		s.depart()
	case len(h.Sources) > 0:
		s.freeze()
		s.arrive().advance()
	}
	s.t.directory.active = true
}

var errMalformed = errors.New("its record is malformed")

func (s *session) restore(key string, value []byte, ofClient recordReader) error {
	switch {
	case strings.HasPrefix(key, subscriptionKey):
		sub := &Subscription{}
		if json.Unmarshal(value, sub) != nil || sub.QoS > 2 {
			return errMalformed
		}
		sub.ConnectTime = cmp.Or(sub.ConnectTime, s.header.ConnectTime) // older releases stored none
		s.add(sub)
		return nil
	case strings.HasPrefix(key, historyKey):
		return s.history.restoreConsumed(key[len(historyKey):], value)
	case strings.HasPrefix(key, endedKey):
		return s.history.restoreEnded(key[len(endedKey):], value)
	}
	return ofClient(s, key, value)
}
