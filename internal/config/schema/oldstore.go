package schema

import "slices"

const inItsPlace = ". Hopwire keeps its own store in the subdirectory hopwire, and does not " +
	"start beside the old store's files"

// oldStoreElements are the stores that were removed from ActiveMQ. Hopwire cannot read their files.
var oldStoreElements = []*Element{
	oldStore("levelDB", "the LevelDB store of ActiveMQ 5.7 to 5.16", "directory",
		attr("logDirectory", Text, "", Supported, "another directory of the old store's files")),
	oldStore("amqPersistenceAdapter", "the AMQ store of early ActiveMQ 5", "directory"),
	oldStore("amqPersistenceAdapterFactory", "the AMQ store of early ActiveMQ 5", "dataDirectory",
		attr("brokerName", Text, "localhost", Supported, "part of the default dataDirectory")),
	oldStore("kahaPersistenceAdapter", "the Kaha store that preceded KahaDB", "directory",
		attr("dir", Text, "", Supported, "an older name of directory")),
	missingElement("replicatedLevelDB", Refused, "the replicated LevelDB store of ActiveMQ 5.9 to "+
		"5.16", unserved("this store was removed from ActiveMQ, and Hopwire cannot read its files",
		"move the waiting messages with hopwire drain, and replace it by <replicatedStore>")),
	journaledJDBC("journalPersistenceAdapterFactory"),
	journaledJDBC("journaledJDBC"),
	{Name: "journalPersistenceAdapter", Open: true,
		Doc: "a journal in front of another store. Hopwire uses that store alone, and does not start " +
			"beside the journal's files",
		Properties: []Property{
			one("persistenceAdapter", Supported, "the store behind the journal", "jdbcPersistenceAdapter",
				"memoryPersistenceAdapter", "kahaPersistenceAdapter", "kahaDB"),
			one("journal", NoEffect, ""),
			one("taskRunnerFactory", NoEffect, ""),
		}},
}

func oldStore(name, doc, directory string, more ...Attribute) *Element {
	return &Element{Name: name, Open: true, Doc: doc + inItsPlace,
		Attributes: append([]Attribute{
			attr(directory, Text, "", Supported, "the directory of the old store"),
			attr("lockKeepAlivePeriod", Millis, "", Supported, "as for kahaDB"),
		}, more...),
		Properties: []Property{one("locker", Supported, "as for kahaDB",
			slices.Concat([]string{"shared-file-locker"}, databaseLockers)...)}}
}

// journaledJDBC has the settings of jdbcPersistenceAdapter, and those of a journal.
func journaledJDBC(name string) *Element {
	jdbc := jdbcElements[slices.IndexFunc(jdbcElements,
		func(e *Element) bool { return e.Name == "jdbcPersistenceAdapter" })]
	return &Element{Name: name,
		Doc: "a journal in front of a database. Hopwire uses the database as jdbcPersistenceAdapter " +
			"does, and does not start beside the journal's files",
		Attributes: slices.Concat(jdbc.Attributes, []Attribute{
			attr("useJournal", Bool, "true", Supported, "if false, a journal's files are ignored")},
			tolerated(Size, "journalLogFileSize"), tolerated(Millis, "checkpointInterval"),
			tolerated(Int, "journalLogFiles journalThreadPriority"),
			tolerated(Text, "journalArchiveDirectory"),
			tolerated(Bool, "useQuickJournal useDedicatedTaskRunner")),
		Properties: slices.Concat(jdbc.Properties, []Property{
			one("jdbcAdapter", Supported, "the settings of the database, other than its dataSource",
				"jdbcPersistenceAdapter"),
			one("journal", NoEffect, ""),
			one("taskRunnerFactory", NoEffect, ""),
		})}
}
