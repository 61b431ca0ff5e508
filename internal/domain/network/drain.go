package network

import (
	"slices"

	"hopwire/internal/domain/message"
)

// DrainPrefix begins the broker id and the connection ids of hopwire drain. In the broker id it is
// followed by the name of the broker being drained; an id without a name stands for all brokers.
// The command opens a producer on a queue to keep the drained messages away from bridges, and
// closes the producer when the drained broker has none left. Its connections may browse a durable
// subscription that their user could resume, and maxBrowsePageSize does not limit them.
const DrainPrefix = "ID:drain-of-"

// SearchPrefix begins the client id of hopwire browse when it searches or exports. Such a
// connection must see whole queues, so maxBrowsePageSize does not limit it.
const SearchPrefix = "hopwire-search-"

// ExportPrefix begins the client id of a connection that sends the messages of an export again. No
// duplicateWindow drops those messages. The prefix begins like a generated client id, so the broker
// does not query other brokers about the client.
const ExportPrefix = "ID:export-"

// ExportAction is the AMQ_SCHEDULER_ACTION with which hopwire drain reads a broker's jobs. It is
// like BROWSE, but each reply has ExportProperty, and the jobs do not fire while the temporary
// reply destination exists.
const ExportAction = "EXPORT"

// The values of AMQ_SCHEDULER_ACTION with which hopwire hand-over moves jobs.
const (
	// ExportRecordsAction is like ExportAction, but the body of each reply is the job's stored record.
	// Only a broker started by hopwire hand-over accepts it, and then fires no job until ResumeAction.
	ExportRecordsAction = "EXPORT_RECORDS"
	// ImportAction stores a job, given the body and JobOriginProperty of an ExportRecordsAction reply.
	ImportAction = "IMPORT"
	// ResumeAction lets a broker that is handing over fire the jobs that no other broker can take.
	ResumeAction = "RESUME"
)

// JobOriginProperty identifies an exported job. Each export of the same job has the same value.
const JobOriginProperty = "hopwireJobOrigin"

// ExportProperty holds an ExportedJob as JSON.
const ExportProperty = "hopwireJob"

// ExportedJob describes the job of a reply to ExportAction. The reply contains the job's message,
// with the remaining part of its schedule. The last reply has a zero ExportedJob.
type ExportedJob struct {
	ID string `json:"id"` // the job's scheduledJobId
	// Due is when the job fires next, in ms since the epoch. It is 0 if a cron entry decides the time.
	Due int64 `json:"due"`
	// ForSubscription means that the job is a delayed redelivery to one durable subscription.
	ForSubscription bool `json:"forSubscription"`

	// The original headers of the job's message, which the reply overwrites with its own.
	Destination message.Destination `json:"destination"`
	Persistent  bool                `json:"persistent"`
	Expiration  int64               `json:"expiration"`
}

// HandOverExclusions returns what hopwire hand-over adds to the excluded destinations of each
// connector, because the command moves the queues itself. The first entry excludes all queues. The
// second only tells the peer that the first does not come from the configuration file.
func HandOverExclusions() []message.Destination {
	return []message.Destination{{Kind: message.Queue, Name: ">"},
		{Kind: message.Queue, Name: "Hopwire.HandOver"}}
}

// BeforeHandOver returns the terms without the HandOverExclusions.
func (t *LinkTerms) BeforeHandOver() *LinkTerms {
	added := HandOverExclusions()
	own := len(t.Excluded) - len(added)
	if own < 0 || !slices.Equal(t.Excluded[own:], added) {
		return t
	}
	before := *t
	before.Excluded = t.Excluded[:own]
	return &before
}
