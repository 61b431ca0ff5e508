package dest

import (
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
)

// Remove deletes a destination with its messages at a client's request. Unless force is set, it
// fails while the destination has subscribers.
func (d *Destination) Remove(force bool) error {
	return d.RemoveFor(force, message.DestinationRemoved, "a client deleted the destination")
}

// RemoveFor is Remove with the reason under which the messages are counted. They are also logged,
// with the text why, unless that is "".
func (d *Destination) RemoveFor(force bool, reason message.Reason, why string) error {
	r := d.r
	err := d.remove(force, reason, why)
	if d.Gone {
		lists.Delete(&r.order, d)
		lists.Delete(&r.temporary, d)
	}
	return err
}

// RemoveInactive removes many destinations with a single pass over the registry's lists. None may
// owe its subscribers a message, or be kept by a durable subscription. It calls removed for each
// one that could be removed.
func (r *Registry) RemoveInactive(list []*Destination, removed func(*Destination)) {
	if len(list) == 0 {
		return
	}
	for _, d := range list {
		if d.CheckUnheld() != nil {
			continue
		}
		for len(d.Bindings) > 0 {
			d.Bindings[0].unbind()
		}
		if d.remove(true, message.Inactive, "") == nil {
			removed(d)
		}
	}
	gone := func(d *Destination) bool { return d.Gone }
	r.order = slices.DeleteFunc(r.order, gone)
	r.temporary = slices.DeleteFunc(r.temporary, gone)
}

// CheckUnheld returns an error if a prepared XA branch holds messages of the destination. Temporary
// destinations go with their connection regardless.
func (d *Destination) CheckUnheld() error {
	if d.Name.IsTemp() {
		return nil
	}
	if by, n := d.r.hooks.Transactions.Holding(d); n > 0 {
		return message.Errorf(message.IllegalState, "cannot delete %s: prepared transaction %s holds"+
			" some of its messages; commit or roll it back first", d.Name, by)
	}
	return nil
}

// remove does all of RemoveFor except updating Registry.order and Registry.temporary.
func (d *Destination) remove(force bool, reason message.Reason, why string) error {
	r := d.r
	if d.Gone {
		return nil
	}
	if !force && (len(d.Consumers)+len(d.Bindings) > 0 || len(d.Bridges) > 0 && !d.Name.IsTemp()) {
		return message.Errorf(message.IllegalState,
			"Destination still has an active subscription: %s", d.Name)
	}
	if err := d.CheckUnheld(); err != nil {
		return err
	}
	if err := d.removeDurables(); err != nil {
		return err
	}
	for _, c := range slices.Clone(d.Consumers) {
		c.Detach(d)
	}
	for _, b := range slices.Clone(d.Bridges) {
		b.Detach(d)
	}
	if d.HasHeader() || d.StoredCount() > 0 || d.Reserved() > 0 {
		r.journal.DropDestination(d.ID)
	}
	r.Temp.drop(d)
	d.dropArchive()
	d.endFeed()
	r.hooks.Flow.RefuseBlocked(d)
	r.recoveryBytes -= d.RecoveryBytes()
	if d.Queue != nil {
		if n := d.Queue.Len(); why == "" {
			d.CountReason(reason, n)
		} else {
			d.ReportDrops(reason, "all its messages ("+plural.Of(n, "message")+"): "+why, n)
		}
		d.Queue.DropIndexes()
		r.firstSeq = max(r.firstSeq, d.Queue.NextPosition())
	}
	r.Memory.Add(-d.Usage.Used())
	d.Gone, d.RemovedFor = true, reason
	d.leaveOwner()
	d.leaveQuotas()
	delete(r.byName, d.Name)
	if r.names != nil {
		nameindex.Remove(r.names, d.Name, d)
	}
	r.last = nil
	r.leaveVirtual(d)
	d.pageLoaded()
	r.Events.Removed.Notify(d)
	r.rt.Emit(event.Event{Kind: event.DestinationRemoved, Dest: d.Name})
	return nil
}
