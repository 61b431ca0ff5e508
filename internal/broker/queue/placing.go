package queue

// Place puts a copy that is out into its place in the order of arrival. Slots that looked beyond
// it look again.
func (q *Queue) Place(c *Copy) {
	if !c.out {
		return
	}
	q.placeBut(c, nil)
}

// PlaceAll is Place for many, in the order of their sequences.
func (q *Queue) PlaceAll(copies []*Copy) {
	wait := make([]*Copy, 0, len(copies))
	for _, c := range copies {
		if c.out {
			q.comesBack(c)
			q.beside(c)
			wait = append(wait, c)
		}
	}
	q.placeAll(wait)
	for _, s := range q.slots {
		s.lookAgainAt(wait)
	}
	q.wake()
}

// comesBack takes a copy out of those that are out.
func (q *Queue) comesBack(c *Copy) {
	q.out--
	c.Owner, c.Tx, c.Doubts, c.Raised = nil, nil, nil, false
}

// placeBut is Place, but one slot does not look again.
func (q *Queue) placeBut(c *Copy, but *Slot) {
	q.comesBack(c)
	q.beside(c)
	q.place(c, main, c.Seq)
	for _, s := range q.slots {
		if s != but && s.position(main) > c.key {
			s.lookAgain(place{main, c.key})
		}
	}
	q.wake()
}

// beside takes a copy out of those that are out or returned. It may be stored no more, or be stored
// since.
func (q *Queue) beside(c *Copy) {
	q.outside.remove(c.Seq)
	q.passing.remove(c.Seq)
}

// placeAll places copies in the main lane that are in the order of their sequences.
func (q *Queue) placeAll(copies []*Copy) {
	for _, c := range copies {
		c.lane, c.key, c.out = main, c.Seq, false
		q.mayLeave(c)
	}
	q.lanes[main].addAll(copies)
}
