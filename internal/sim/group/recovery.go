package group

import (
	"slices"

	"hopwire/internal/store/replicated/member"
)

// Recover asks a running member to found a successor on the best copy that it knows of.
func (m *Machine) Recover(done func(error)) {
	p := m.process
	p.post(func() { done(p.member.Recover(p.status.BestCopy)) })
}

// Writes returns the number of Apply calls whose batches the machine's store has.
func (m *Machine) Writes() int { return readPrefix(m).writes }

// IsServing reports whether the machine has a master that may confirm writes.
func (m *Machine) IsServing() bool {
	return m.process != nil && m.process.master != nil && m.process.master.Leased()
}

// FoundSuccessor implements member.Host. The successor's history begins with the founder's store.
func (p *process) FoundSuccessor(payloads []member.Payload, s member.State, done func()) {
	g, h := p.m.g, newHistory()
	p.m.trace("founds a successor at index %d", s.Index)
	h.sums = slices.Clone(g.historyOf(p.written).sums[:p.m.Writes()+1])
	g.successors[s.Group.ID] = h
	p.Write(payloads, s, true, done)
}

// Superseded implements member.Host.
func (p *process) Superseded(s member.Succession) { p.m.disk.superseded = s }
