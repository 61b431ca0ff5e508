package configcheck

import (
	"fmt"

	"hopwire/internal/base/plural"
	"hopwire/internal/config"
	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/persistence/kahadb/importer"
	"hopwire/internal/setup/settings"
)

// ImportPending reports whether the next start would import ActiveMQ's data.
func ImportPending(b *config.Broker) bool {
	dir := StoreDirectory(b)
	if dir == "" {
		return false
	}
	files, _ := kahadb.Find(settings.KahaDB(b)) // opening the store reports an unreadable directory
	return importer.StateOf(dir, files) == importer.Pending
}

// kahaDBData finds ActiveMQ's journal files in the store's directory, and says what a start does
// with them.
func kahaDBData(b *config.Broker, dir string) []Finding {
	files, _ := kahadb.Find(settings.KahaDB(b)) // a start reports a directory that cannot be read
	f := Finding{Rule: KahaDBData, Text: describeJournals(files)}
	cleanUp := "delete them with hopwire import --clean-up " + importer.Arguments(files.Source, dir)
	deleteKahaDB := cleanUp + " --accept-loss"
	switch importer.StateOf(dir, files) {
	case importer.NoData:
		return nil
	case importer.Pending:
		f.Consequence = "the first start imports their messages, and leaves the files unchanged"
		f.Fix = "leave disk space for a copy of the messages; hopwire import --dry-run lists them"
		if b.DeleteAllMessagesOnStartup {
			f.Consequence = "only scheduled messages are imported, because of deleteAllMessagesOnStartup"
			f.Fix = "remove that attribute before the first start if you need the others"
		}
	case importer.Imported:
		f.Consequence = "they have been imported, and ActiveMQ would deliver their messages again"
		f.Fix = "once you need no backup of them, " + cleanUp
	case importer.Changed:
		// A drain is no remedy here: it would also move the messages that were imported.
		f.Consequence = "ActiveMQ has run on them since the import, so its new messages are missing," +
			" and those that it has delivered since are delivered again"
		f.Fix = "if ActiveMQ has the current messages, stop Hopwire and move hopwire-db (or db)," +
			" format and imported away to import again; if Hopwire has them, " + deleteKahaDB
	case importer.StoreDeleted:
		f.Consequence = "they were imported into a store that is gone, so the broker starts empty"
		f.Fix = "run hopwire import before the start to get all their messages again, or " +
			deleteKahaDB
	case importer.Unrelated:
		f.Consequence = "they are not imported, because the directory already has a Hopwire store"
		f.Fix = "if they have messages that you need, run ActiveMQ on a copy of them, and move its" +
			" messages with hopwire drain; then " + deleteKahaDB
	}
	return []Finding{f}
}

// strandedKahaDB finds ActiveMQ's journal files in a directory that the broker does not use.
func strandedKahaDB(b *config.Broker, dir string) (out []Finding) {
	paths := b.Persistence.KahaDB
	if paths == nil || len(paths.Elsewhere) == 0 || importer.WasImported(dir) || ImportPending(b) {
		return nil
	}
	for _, other := range paths.Elsewhere {
		// A directory that cannot be read is no evidence.
		files, _ := kahadb.Find(kahadb.Source{Dir: other.Dir, Multi: paths.Multi})
		if importer.StateOf(other.Dir, files) != importer.Pending {
			continue
		}
		f := Finding{Rule: KahaDBStranded, Text: describeJournals(files) + ", outside the store " + dir,
			Consequence: "the broker starts empty, without their messages",
			Fix:         "if they are this broker's, " + other.Fix}
		if importer.HasStore(dir) {
			f.Consequence = "their messages have not been imported, and are not delivered"
			f.Fix = "if the store has no messages that you need, stop the broker and move " + dir + " away"
			if other.Fix != "" {
				f.Fix += ", then " + other.Fix
			}
			f.Fix += "; the next start imports them. Otherwise run ActiveMQ on them with another port," +
				" move its messages with hopwire drain, and delete " + other.Dir
		}
		out = append(out, f)
	}
	return out
}

func describeJournals(files *kahadb.Files) string {
	count, size := files.Size()
	amount := fmt.Sprintf("%d MiB", size>>20)
	if size < 1<<20 {
		amount = fmt.Sprintf("%d KiB", (size+1<<10-1)>>10)
	}
	return fmt.Sprintf("the directory %s has %s (%s)", files.Source.Dir,
		plural.Of(count, "KahaDB journal"), amount)
}
