package ingress

import "hopwire/internal/broker/dest"

// BlocksForwards implements consumer.Intake for a queue. A shortage that ends by itself, such as a
// slow disk or memory that is being spilled, does not count.
func (in *Ingress) BlocksForwards(d *dest.Destination) bool {
	// A full store lets non-persistent messages pass, so it counts once it has stopped a message.
	if in.HasBlocked(d) && in.dests.StoresAt(d.Name) && in.StoreFull(d) {
		return true
	}
	if q := d.FullQuota(); q != nil { // passesQuota lets a message pass at once in these two cases
		isEmpty := d.SharesQuota() && d.StoredCount() == 0
		if !isEmpty && !awaitsOnlyPeers(d, q) {
			return true
		}
	}
	// Full memory stops only messages that are not stored, so it counts once it has stopped one.
	const notStored class = 0
	hasBlocked := in.HasBlocked(d) && in.stateOf(d).blocked.count[notStored] > 0
	return hasBlocked && in.MemoryShortage(d) != "" && !in.dests.Temp.WillFree(d)
}
