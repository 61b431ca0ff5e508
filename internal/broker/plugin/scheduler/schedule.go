package scheduler

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// Further properties of scheduled messages; see also ingress.DelayProperty.
const (
	repeatProperty = ingress.RepeatProperty
	// jobIDProperty marks a message that a scheduler has delivered or listed. Only a client can
	// have it scheduled again.
	jobIDProperty = "scheduledJobId"
)

var scheduleProperties = []string{ingress.DelayProperty, ingress.PeriodProperty,
	ingress.CronProperty, repeatProperty}

// MaxDelay is the longest delay and period, about 100 years.
const MaxDelay = 36525 * 24 * time.Hour

// endless is the value of AMQ_SCHEDULED_REPEAT that repeats a message until its job is removed.
const endless = -1

// schedule is what the properties of a message say about its delivery.
type schedule struct {
	delay, period int64 // ms; not negative
	repeat        int64 // deliveries after the first, or endless
	cron          *cron // may be nil
}

// formatError has the exception class that ActiveMQ uses for a schedule that it refuses.
func formatError(format string, args ...any) error {
	return &message.Throwable{Class: "javax.jms.MessageFormatException", Kind: message.IllegalState,
		Message: fmt.Sprintf(format, args...)}
}

// parseSchedule reads and checks the schedule of a message.
func parseSchedule(m *message.Message) (s schedule, err error) {
	if s.delay, err = duration(m, ingress.DelayProperty); err != nil {
		return s, err
	}
	if s.period, err = duration(m, ingress.PeriodProperty); err != nil {
		return s, err
	}
	if s.repeat, _, err = number(m, repeatProperty); err != nil {
		return s, err
	}
	switch {
	case s.repeat < endless:
		return s, formatError("%s is %d: use a count, or -1 to repeat without end", repeatProperty,
			s.repeat)
	case s.repeat == endless && s.period == 0:
		return s, formatError("%s is -1, which would repeat the message without pause: set %s",
			repeatProperty, ingress.PeriodProperty)
	}
	if value, _ := m.Property(ingress.CronProperty); value != nil && value != "" {
		text, _ := value.(string)
		if s.cron, err = parseCron(text); err != nil {
			return s, formatError("%s is %.80q: %s", ingress.CronProperty, fmt.Sprint(value), err)
		}
		if s.repeat == endless {
			return s, formatError("%s is -1, so each time of %s would start another endless job: use a"+
				" count", repeatProperty, ingress.CronProperty)
		}
	}
	return s, nil
}

// Check returns why a send with the schedule of a message would be refused, and whether the
// schedule has a cron entry. It is for jobs that do not come from a send.
func Check(m *message.Message) (hasCron bool, err error) {
	s, err := parseSchedule(m)
	return s.cron != nil, err
}

// duration reads a property in ms.
func duration(m *message.Message, name string) (int64, error) {
	ms, _, err := number(m, name)
	if ms < 0 || ms > MaxDelay.Milliseconds() {
		return 0, formatError("%s is %d ms: it must be between 0 and 100 years", name, ms)
	}
	return ms, err
}

// number reads a property that is a number of any type or its text. It drops a fraction.
func number(m *message.Message, name string) (n int64, present bool, err error) {
	value, _ := m.Property(name)
	f := math.NaN()
	switch v := value.(type) {
	case nil:
		return 0, false, nil
	case int8:
		return int64(v), true, nil
	case int16:
		return int64(v), true, nil
	case int32:
		return int64(v), true, nil
	case int64:
		return v, true, nil
	case float32:
		f = float64(v)
	case float64:
		f = v
	case string:
		if n, err := strconv.ParseInt(strings.TrimSpace(v), 10, 64); err == nil {
			return n, true, nil
		}
		if parsed, err := strconv.ParseFloat(strings.TrimSpace(v), 64); err == nil {
			f = parsed
		}
	}
	if math.Abs(f) < math.MaxInt64 {
		return int64(f), true, nil
	}
	return 0, true, formatError("%s is %.40q, which is not a number within 64 bits", name,
		fmt.Sprint(value))
}

// offset returns the time before the first delivery. As in ActiveMQ, the period stands in for a
// missing delay.
func (s *schedule) offset() int64 {
	if s.delay > 0 {
		return s.delay
	}
	return s.period
}

// first returns when a message that arrives now is first due.
func (s *schedule) first(now int64, zone *time.Location) int64 {
	if s.cron != nil {
		now = s.cron.next(now, zone)
	}
	return max(0, now+s.offset())
}

// nextRepeat returns when the repeat after one that was due at a time is due. The period does not
// drift, and repeats that are overdue, as after a stop, are not made up for at once.
func (s *schedule) nextRepeat(due, now int64) int64 {
	if due+s.period > now {
		return due + s.period
	}
	return now + s.period
}
