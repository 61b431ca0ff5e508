package operate

import (
	"context"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/manage"
)

// Tuning reads and changes the settings and statistics of a running broker. Its changes follow the
// rules of Changes.
type Tuning interface {
	// Settings returns the parts of the configuration that monitoring tools read.
	Settings(ctx context.Context) (*Settings, error)
	// SetLimit changes a limit until the broker stops. Only MemoryLimit has a destination, and for it
	// 0 bytes mean the broker's limit alone.
	SetLimit(ctx context.Context, limit Limit, destination string, bytes int64) error
	// ResetStatistics sets the counters of a destination to 0, or those of the broker if it is "".
	ResetStatistics(ctx context.Context, destination string) error
}

// Limit is a limit that can be changed while the broker runs.
type Limit = admin.Limit

// The limits.
const (
	MemoryLimit = admin.MemoryLimit
	MemoryUsage = admin.MemoryUsage
	StoreUsage  = admin.StoreUsage
	TempUsage   = admin.TempUsage
)

// Settings are parts of a broker's configuration. They have no secrets.
type Settings struct {
	Scheduler           bool                          `json:"scheduler"`           // schedulerSupport
	SchedulerLimitBytes int64                         `json:"schedulerLimitBytes"` // 0 is none
	NetworkConnectors   manage.List[NetworkConnector] `json:"networkConnectors"`
	// SchedulerZone is the time zone of cron entries. It is nil without a scheduler, and in JSON.
	SchedulerZone *time.Location `json:"-"`
}

// NetworkConnector is a <networkConnector>.
type NetworkConnector struct {
	Name                     string `json:"name"`
	URI                      string `json:"uri"` // without options
	User                     string `json:"user"`
	Duplex                   bool   `json:"duplex"`
	AutoStart                bool   `json:"autoStart"`
	DynamicOnly              bool   `json:"dynamicOnly"`
	ConduitSubscriptions     bool   `json:"conduitSubscriptions"`
	BridgeTempDestinations   bool   `json:"bridgeTempDestinations"`
	DecreaseConsumerPriority bool   `json:"decreaseConsumerPriority"`
	SuppressDuplicateQueues  bool   `json:"suppressDuplicateQueues"`
	SuppressDuplicateTopics  bool   `json:"suppressDuplicateTopics"`
	MessageTTL               int    `json:"messageTTL"`  // hops; -1 is no limit
	ConsumerTTL              int    `json:"consumerTTL"` // hops; -1 is no limit
	Prefetch                 int    `json:"prefetch"`
}
