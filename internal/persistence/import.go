package persistence

import (
	"context"
	"errors"
	"fmt"

	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/persistence/kahadb/importer"
)

// importKahaDB imports ActiveMQ's data if the store's directory has some, and no store. It runs
// with the directory locked, so a slave imports only when it takes over.
func importKahaDB(ctx context.Context, p Params) error {
	if err := importer.Tidy(p.Dir); err != nil {
		return fmt.Errorf("store %s: cannot clean up after an interrupted import: %w", p.Dir, err)
	}
	if p.Offline {
		return nil
	}
	files, err := kahadb.Find(p.KahaDB)
	if err != nil && !importer.HasStore(p.Dir) {
		if files.HasStore() || p.KahaDB.Multi { // an import of a part would lose the rest
			return fmt.Errorf("store %s: cannot list the KahaDB data to import: %w", p.Dir, err)
		}
		p.Log.Warn("cannot look for KahaDB data to import", "error", err)
	}
	if importer.StateOf(p.Dir, files) != importer.Pending {
		return nil
	}
	log := p.Log.With("folder", p.Dir)
	log.Info("importing KahaDB data")
	report, err := importer.Run(ctx, files, importer.Options{Dir: p.Dir, Locked: true,
		OnlyJobs: p.DeleteAll,
		Progress: func(line string) { log.Info("importing KahaDB data", "progress", line) }})
	if _, damaged := errors.AsType[*kahadb.Damage](err); damaged {
		return fmt.Errorf("cannot import KahaDB data: %w; restore the file, or import the rest with:"+
			" hopwire import --accept-loss %s", err, importer.Arguments(p.KahaDB, p.Dir))
	} else if err != nil {
		return fmt.Errorf("cannot import the KahaDB data in %s: %w", p.Dir, err)
	}
	for _, item := range report.Items {
		log.Info("imported", "what", item.Name, "messages", item.Messages)
	}
	for _, line := range report.Warnings {
		log.Warn(line)
	}
	if note := report.ForwardedNote(); note != "" {
		log.Info(note)
	}
	log.Info("imported KahaDB data", "total", report.Summary())
	return nil
}
