package manage

import (
	"fmt"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/store"
)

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
}

// FromJob converts a stored job.
func FromJob(j *store.Job) Job {
	property := func(name string) string {
		if value, ok := j.Message.Property(name); ok {
			return fmt.Sprint(value)
		}
		return ""
	}
	return Job{ID: scheduler.JobID(j), MessageID: j.Message.ID.String(),
		Destination: j.Message.Destination.String(), DueMs: j.Due, Fired: j.Fired,
		Redelivery: j.Kind == store.JobRedelivery, Cron: property(ingress.CronProperty),
		Period: property(ingress.PeriodProperty)}
}
