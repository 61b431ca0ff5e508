package operate

// MaxJobs limits the result of Operations.Jobs.
const MaxJobs = 10_000

// Job is a scheduled message.
type Job struct {
	ID          string `json:"id"` // its scheduledJobId
	MessageID   string `json:"messageId"`
	Destination string `json:"destination"`
	DueMs       int64  `json:"dueMs"` // since 1970
	Fired       int64  `json:"fired"`
	Redelivery  bool   `json:"redelivery"` // the redelivery plugin has scheduled it
	Cron        string `json:"cron,omitempty"`
	Period      string `json:"period,omitempty"` // in ms, as the message has it
	Delay       string `json:"delay,omitempty"`  // likewise
	Repeat      string `json:"repeat,omitempty"`
	ArrivedMs   int64  `json:"arrivedMs"` // since 1970
	// Foreign means that the operator lacks the permissions to delete the job.
	Foreign bool `json:"foreign,omitempty"`
	// IsDelayed means that Delay is above 0, even if that is hidden from the operator.
	IsDelayed bool `json:"-"`
}
