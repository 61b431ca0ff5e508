package configcheck

import (
	"context"
	"errors"

	"hopwire/internal/config"
	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/persistence/kahadb/importer"
	"hopwire/internal/setup/settings"
)

// Content says with which messages the broker would start, as a clause such as "starts empty". To
// count those of an import it reads all of KahaDB, and passes a line to progress now and then.
// The result means nothing if ctx has ended.
func Content(ctx context.Context, b *config.Broker, progress func(line string)) string {
	dir := StoreDirectory(b)
	switch {
	case b.Persistence.Memory:
		return "starts empty, because it has no store"
	case ImportPending(b):
		return importedContent(ctx, b, progress)
	case b.DeleteAllMessagesOnStartup:
		return "starts empty, except for scheduled messages, because of deleteAllMessagesOnStartup"
	case dir == "":
		return "starts empty unless Hopwire has used this database before: ActiveMQ's tables are" +
			" not imported"
	case importer.HasStore(dir):
		return "opens its existing store, and imports nothing"
	case b.Persistence.Replication != nil:
		return "starts empty, unless other members of its group have messages"
	}
	files, err := kahadb.Find(settings.KahaDB(b))
	switch {
	case err != nil:
		return "starts empty, because it cannot look for KahaDB data: " + err.Error()
	case files.HasStore():
		return "starts empty, because the store into which KahaDB was imported is gone"
	}
	return "starts empty: there is no store and no KahaDB data in " + files.Source.Dir
}

func importedContent(ctx context.Context, b *config.Broker, progress func(string)) string {
	files, err := kahadb.Find(settings.KahaDB(b))
	if err != nil {
		return "cannot import the KahaDB data, and does not start: " + err.Error()
	}
	from := " from the KahaDB data in " + files.Source.Dir
	o := importer.Options{OnlyJobs: b.DeleteAllMessagesOnStartup, Progress: progress}
	report, err := importer.DryRun(ctx, files, o)
	isRunning := errors.Is(err, importer.ErrLocked)
	if isRunning {
		report, err = importer.Estimate(ctx, files, o)
	}
	switch {
	case err != nil && isRunning:
		return "imports the messages" + from + ", which cannot be counted while ActiveMQ changes it"
	case err != nil:
		return "cannot import the KahaDB data, and does not start: " + err.Error()
	case isRunning:
		from += ", as far as ActiveMQ has written it by now"
	}
	if note := report.ForwardedNote(); note != "" {
		from += "; " + note
	}
	return "imports " + report.Summary() + from
}
