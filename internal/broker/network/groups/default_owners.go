package groups

// reviewDefaultOwners decides whether the queues without a networkGroupLease have owners. They have
// none between separate sites, and none on a broker without peers, which thus pays nothing. When
// that changes, their local consumers keep their groups.
func (t *Table) reviewDefaultOwners() {
	on := !t.Runtime.SeparateSites && t.Channels.Directory().AnyCounts()
	if t.Runtime.Roaming || on == t.Dests.GroupsHaveOwners {
		return
	}
	t.Dests.GroupsHaveOwners = on
	for _, d := range t.Dests.All() {
		if !d.IsPlainQueue() || d.Policy.NetworkGroupLease != 0 {
			continue
		}
		for _, c := range d.Queue.Cursors() {
			if r, isRoute := c.Sub.(Route); isRoute {
				r.UpdateGrouping(d, c)
			}
		}
		if o := orderOf(d); o != nil {
			o.start()
			d.ConsumersChanged()
		} else if on && t.dormant[d] {
			t.open(d)
		}
	}
}
