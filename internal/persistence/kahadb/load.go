package kahadb

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
)

// Load reads a message of a destination. prioritized reports whether the destination had
// prioritizedMessages when the message arrived. The message is nil if it is damaged and
// Options.AcceptLoss is set.
func (c *Content) Load(d *Destination, e *Entry) (m *message.Message, prioritized bool, err error) {
	r, err := c.loader.record(d.journal, e.at)
	switch {
	case err != nil:
	case r.kind != kindAdd && r.kind != kindUpdate || r.destination != d.Name ||
		keyOf(r.data[fieldMessageID]) != e.id:
		err = d.journal.damage(e.at, "the index expects another record there, a message of "+
			d.Name.String())
	default:
		if m = c.loader.message(r.data[fieldMessage], r.data[fieldMessageID]); m != nil {
			return m, r.number[fieldPrioritized] != 0, nil
		}
		err = d.journal.damage(e.at, undecodable)
	}
	return nil, false, c.tolerate(err)
}

// LoadJob reads the message of a job. The message is nil if it is damaged and Options.AcceptLoss is
// set.
func (c *Content) LoadJob(job *Job) (*message.Message, error) {
	r, err := c.loader.record(c.jobs, job.at)
	if err == nil {
		if m := c.loader.message(r.data[fieldJobMessage], nil); m != nil && !m.Destination.IsZero() {
			return m, nil
		}
		err = c.jobs.damage(job.at, undecodable)
	}
	return nil, c.tolerate(err)
}

const undecodable = "the message cannot be decoded in any version of OpenWire"

// Close closes the files that Load has opened.
func (c *Content) Close() { c.loader.close() }

const (
	maxOpenFiles = 64
	firstRead    = 2048 // enough for most records, whose size is not known in advance
)

// loader reads single records.
type loader struct {
	files    map[fileKey]openFile
	buffer   []byte
	last     record
	decoders [openwire.MaxVersion + 1]*wire.Decoder
	version  int // the OpenWire version that decoded the last message
}

type fileKey struct {
	journal *journal
	number  uint32
}

type openFile struct {
	*os.File
	size int64
}

func (l *loader) close() {
	for _, f := range l.files {
		f.Close()
	}
	l.files = nil
}

func (l *loader) open(key fileKey) (f openFile, err error) {
	if f, ok := l.files[key]; ok {
		return f, nil
	}
	if l.files == nil || len(l.files) >= maxOpenFiles {
		l.close()
		l.files = map[fileKey]openFile{}
	}
	if f.File, f.size, err = openRegular(key.journal.path(key.number)); err == nil {
		l.files[key] = f
	}
	return f, err
}

// record returns the record at a location. It is valid until the next call.
func (l *loader) record(j *journal, at location) (*record, error) {
	f, err := l.open(fileKey{j, at.file()})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, j.damage(at, missingFile)
	case err != nil:
		return nil, err
	case j.isLost(at):
		return nil, j.damage(at, "a message is in the damaged range")
	}
	l.buffer = slices.Grow(l.buffer[:0], firstRead)[:firstRead]
	n, err := f.ReadAt(l.buffer, at.offset())
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	size := recordSize(l.buffer[:n])
	if size == 0 || int64(size) > f.size-at.offset() {
		return nil, j.damage(at, "the index expects a message there")
	}
	if size > n {
		l.buffer = slices.Grow(l.buffer[:n], size-n)[:size]
		if _, err := f.ReadAt(l.buffer[n:], at.offset()+int64(n)); err != nil {
			return nil, err
		}
	}
	b := l.buffer[recordHead:size]
	if size > openwire.LargeFrame {
		l.buffer = nil // do not reuse the buffer: the decoded message will refer to it
	}
	if err := l.last.parse(b); err != nil {
		return nil, j.damage(at, err.Error())
	}
	return &l.last, nil
}

// message decodes a stored message, or returns nil. A journal does not record its OpenWire version,
// so message tries each version until the result has the right length and, unless id is nil, the
// right id.
func (l *loader) message(stored, id []byte) *message.Message {
	frame := frameOf(stored)
	try := func(version int) *message.Message {
		if l.decoders[version] == nil {
			l.decoders[version] = wire.NewDecoder(openwire.Format{Version: version})
		}
		command, err := l.decoders[version].Decode(frame)
		if err != nil {
			l.decoders[version] = nil
			return nil
		}
		m, _ := command.(*message.Message)
		if m == nil || id != nil && !isID(m.ID, id) {
			return nil
		}
		l.version = version
		return m
	}
	m := try(cmp.Or(l.version, openwire.MaxVersion))
	for version := openwire.MaxVersion; m == nil && version > 0; version-- {
		m = try(version)
	}
	return m
}

// isID reports whether key is KahaDB's key for a message id. The key is the producer id and
// sequence, even for an id with a foreign text form. Only the first ActiveMQ versions that
// supported such ids used the text as the key.
func isID(id message.MessageID, key []byte) bool {
	return string(key) == id.Producer.String()+":"+strconv.FormatInt(id.Sequence, 10) ||
		id.Text != "" && (string(key) == id.Text || string(key) == "ID:"+id.Text)
}

// frameOf strips the size prefix from an OpenWire frame. It returns nil if the size is wrong.
func frameOf(stored []byte) []byte {
	if len(stored) < 4 || int64(binary.BigEndian.Uint32(stored)) != int64(len(stored)-4) {
		return nil
	}
	return stored[4:]
}

func decodeSubscription(stored []byte, topic message.Destination) (*Subscription, error) {
	for version := openwire.MaxVersion; version > 0; version-- {
		x, _ := openwire.NewDecoder(openwire.Format{Version: version}).Decode(frameOf(stored))
		if info, ok := x.(*openwire.SubscriptionInfo); ok && topic.IsTopic() {
			if d := info.SubscribedDestination; d != nil {
				topic.Name = d.PhysicalName
			}
			return &Subscription{ClientID: info.ClientID, Name: info.SubscriptionName,
				Destination: topic, Selector: info.Selector, NoLocal: info.NoLocal}, nil
		}
	}
	return nil, errors.New("a subscription cannot be decoded in any version of OpenWire")
}
