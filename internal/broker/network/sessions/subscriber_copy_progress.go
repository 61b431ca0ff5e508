package sessions

import (
	"slices"

	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A copy stays open for as long as a neighbour is away, because that neighbour may have messages
// for it. Meanwhile the original subscription collects what the subscriber consumes elsewhere. So
// the copy's end and position are stored. Otherwise each restart would copy all those messages.

// copyProgress is the stored state of a backlogCopy that has begun and is not complete.
type copyProgress struct {
	Broker message.BrokerID    `json:"broker"`
	Began  roaming.ConnectTime `json:"began"`
	Until  int64               `json:"until"`
	// Position counts only for a copy between the same two durable subscriptions.
	From     store.DestID         `json:"from"`
	Into     store.DestID         `json:"into"`
	Position roaming.CopyPosition `json:"position"`
}

// storedIndex returns the place of the namesake's broker in header.Copies, or -1.
func (c *backlogCopy) storedIndex() int {
	return slices.IndexFunc(c.s.header.Copies, func(p copyProgress) bool {
		return p.Broker == c.broker
	})
}

// restoreProgress lets a new backlogCopy continue one from before a restart.
func (c *backlogCopy) restoreProgress() {
	s, i := c.s, c.storedIndex()
	if i < 0 || s.header.Copies[i].Began != c.began {
		return
	}
	p := &s.header.Copies[i]
	c.until = p.Until
	if d := s.durable(s.durableKey.Name); d != nil && d.Dest.ID == p.From {
		c.from = d
		c.into = p.Into
		c.position = p.Position
	}
}

// storeProgress stores the state of a running copy, if it has never been stored or has sent
// messages since. The messages that a copy has only left out are not worth a write.
func (c *backlogCopy) storeProgress() {
	h, i := &c.s.header, c.storedIndex()
	isStored := i >= 0 && h.Copies[i].Began == c.began
	if (isStored && !c.hasSent) || !c.isOfLiveSession() {
		return
	}
	c.hasSent = false
	p := copyProgress{Broker: c.broker, Began: c.began, Until: c.until, From: c.from.Dest.ID,
		Into: c.into, Position: c.copier.Position()}
	switch {
	case i >= 0:
		h.Copies[i] = p
	case len(h.Copies) < maxNamesakes:
		h.Copies = append(h.Copies, p)
	default:
		return
	}
	c.s.save()
}

// forgetProgress is called when a copy is complete.
func (c *backlogCopy) forgetProgress() {
	if i := c.storedIndex(); i >= 0 && c.isOfLiveSession() {
		c.s.header.Copies = slices.Delete(c.s.header.Copies, i, i+1)
		c.s.save()
	}
}

func (c *backlogCopy) isOfLiveSession() bool {
	return c.s.t.byClientID[c.s.header.ClientID] == c.s.session
}
