package config

// Adapter is a kind of store, named after its element in <persistenceAdapter>.
type Adapter string

// The supported adapters. Package registry maps each to its store.
const (
	KahaDB        Adapter = "kahaDB"                   // the default; also stands for mKahaDB
	MemoryAdapter Adapter = "memoryPersistenceAdapter" // also selected by persistent="false"
	JDBC          Adapter = "jdbcPersistenceAdapter"   // PostgreSQL, MySQL or MariaDB
	Replicated    Adapter = "replicatedStore"
)

// Adapter returns the kind of store that the configuration selects.
func (p *Persistence) Adapter() Adapter {
	switch {
	case p.Memory:
		return MemoryAdapter
	case p.Database != nil:
		return JDBC
	case p.Replication != nil:
		return Replicated
	}
	return KahaDB
}

// OnDisk reports whether the store is in Directory.
func (p *Persistence) OnDisk() bool { return p.Adapter() == KahaDB || p.Adapter() == Replicated }
