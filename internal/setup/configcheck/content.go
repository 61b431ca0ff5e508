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
func Content(ctx context.Context, b *config.Broker, progress func(line string)) (string, error) {
	dir := StoreDirectory(b)
	switch {
	case b.Persistence.Memory:
		return "starts empty, because it has no store", nil
	case ImportPending(b):
		return importedContent(ctx, b, progress)
	case b.DeleteAllMessagesOnStartup:
		return "starts empty, except for scheduled messages, because of deleteAllMessagesOnStartup", nil
	case dir == "":
		return "starts empty unless Hopwire has used this database before: ActiveMQ's tables are" +
			" not imported", nil
	case importer.HasStore(dir):
		return "opens its existing store, and imports nothing", nil
	case b.Persistence.Replication != nil:
		return "starts empty, unless other members of its group have messages", nil
	}
	files, err := kahadb.Find(settings.KahaDB(b))
	switch {
	case err != nil:
		return "starts empty, because it cannot look for KahaDB data: " + err.Error(), nil
	case files.HasStore():
		return "starts empty, because the store into which KahaDB was imported is gone", nil
	}
	return "starts empty: there is no store and no KahaDB data in " + files.Source.Dir, nil
}

func importedContent(ctx context.Context, b *config.Broker, progress func(string)) (string, error) {
	files, err := kahadb.Find(settings.KahaDB(b))
	if err != nil {
		return "cannot import the KahaDB data, and does not start: " + err.Error(), nil
	}
	from := " from the KahaDB data in " + files.Source.Dir
	o := importer.Options{OnlyJobs: b.DeleteAllMessagesOnStartup, Progress: progress}
	report, err := importer.DryRun(ctx, files, o)
	isRunning := errors.Is(err, importer.ErrLocked)
	if isRunning {
		report, err = importer.Estimate(ctx, files, o)
	}
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case err != nil && isRunning:
		return "imports the messages" + from + ", which cannot be counted while ActiveMQ changes it", nil
	case err != nil:
		return "cannot import the KahaDB data, and does not start: " + err.Error(), nil
	case isRunning:
		return "imports " + report.Summary() + from + ", as far as ActiveMQ has written it by now", nil
	}
	return "imports " + report.Summary() + from, nil
}
