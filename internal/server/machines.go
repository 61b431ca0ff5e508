package server

import (
	"cmp"

	"hopwire/internal/base/machine"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
)

// watchMachine measures the disk of the store, or else that of the temp store.
func (b *Broker) watchMachine() *machine.Meter {
	if b.config.Persistence.Memory {
		return machine.Watch(nil)
	}
	dir := cmp.Or(b.DataFolder(), b.config.Persistence.TempDirectory)
	return machine.Watch(func() (sizeBytes, freeBytes int64) { return disk.Size(dir), disk.Free(dir) })
}

// memberMachine implements readiness.Sources.Machine.
func (b *Broker) memberMachine() member.Machine { return member.Machine(b.machine.Load()) }

// machines returns the broker's machine, or those of all members of its replicated group.
func (b *Broker) machines() (all []operate.Machine) {
	st, isGroup := b.store.(*replicated.Store)
	if !isGroup {
		return []operate.Machine{{Version: Version, Deployment: b.deployment.Current(),
			Load: new(operate.MachineLoad(b.machine.Load()))}}
	}
	members := st.Status().Members
	for i := range members {
		m := &members[i]
		x := operate.Machine{Member: m.Address, Role: string(m.Role), Condition: string(m.Condition),
			Version: m.Version, Deployment: memberOf(m).Deployment}
		if m.Readiness != nil && m.Readiness.Machine != (member.Machine{}) {
			x.Load = new(operate.MachineLoad(m.Readiness.Machine))
		}
		all = append(all, x)
	}
	return all
}
