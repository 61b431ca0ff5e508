package settings

import (
	"path/filepath"

	"hopwire/internal/config"
	"hopwire/internal/persistence/kahadb"
)

// KahaDB returns where ActiveMQ has the data of a broker, as absolute paths.
func KahaDB(c *config.Broker) kahadb.Source {
	absolute := func(dir string) string {
		if whole, err := filepath.Abs(dir); err == nil && dir != "" {
			return whole
		}
		return dir
	}
	s := kahadb.Source{Dir: absolute(c.Persistence.Directory)}
	if p := c.Persistence.KahaDB; p != nil {
		s.Index, s.Scheduler, s.Multi = absolute(p.Index), absolute(p.Scheduler), p.Multi
		if p.Default != "" && !kahadb.HasJournal(s.Dir) && !kahadb.IsMulti(s.Dir) {
			s.Dir = absolute(p.Default)
		}
		for _, dir := range p.Others {
			s.Others = append(s.Others, absolute(dir))
		}
	}
	return s
}
