package config

import (
	"testing"

	"hopwire/test/kit/must"
)

func TestTheOrderOfStoreAndDispatchIsReadFromEitherAdapter(t *testing.T) {
	multi := func(attributes string) string {
		return `<mKahaDB><filteredPersistenceAdapters><filteredKahaDB><persistenceAdapter><kahaDB ` +
			attributes + `/></persistenceAdapter></filteredKahaDB></filteredPersistenceAdapters></mKahaDB>`
	}
	for _, c := range []struct {
		adapter        string
		queues, topics bool
		notice         string
	}{
		{adapter: `<kahaDB/>`},
		{adapter: `<kahaDB concurrentStoreAndDispatchQueues="false"/>`, queues: true},
		{adapter: `<kahaDB concurrentStoreAndDispatchTopics="false"/>`, topics: true},
		{adapter: `<kahaDB concurrentStoreAndDispatchQueues="#{a.b()}"/>`, notice: "no value"},
		{adapter: multi(`concurrentStoreAndDispatchQueues="false"`), queues: true},
		{adapter: multi(`concurrentStoreAndDispatchQueues="perhaps"`)},
		{adapter: multi(`archiveDataLogs="true"`), notice: "archiveDataLogs in <mKahaDB>"},
		{adapter: `<mKahaDB lockKeepAlivePeriod="5000"/>`, notice: "lockKeepAlivePeriod in <mKahaDB>"},
	} {
		file := must.Get(parse(t, "", "<persistenceAdapter>"+c.adapter+"</persistenceAdapter>",
			Options{}))(t)
		p := file.Broker().Persistence
		if p.StoresQueuesFirst != c.queues || p.StoresTopicsFirst != c.topics {
			t.Errorf("%s: queues %v, topics %v", c.adapter, p.StoresQueuesFirst, p.StoresTopicsFirst)
		}
		if c.notice != "" && !hasNotice(file, c.notice) {
			t.Errorf("%s: notices = %v, want %q", c.adapter, file.Notices, c.notice)
		}
	}
}
