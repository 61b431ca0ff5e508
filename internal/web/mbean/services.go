package mbean

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

func healthBeans(v *View, _ ObjectName) []Bean {
	return []Bean{{v.name("service", "Health"), healthClass, v}}
}

// finding is a row of ActiveMQ's health list.
type finding struct{ id, level, message, resource string }

func (f finding) fields() object {
	return object{"healthId": f.id, "level": f.level, "message": f.message, "resource": f.resource}
}

// nearlyFull is the usage in percent above which ActiveMQ warns.
const nearlyFull = 90

// findings has ActiveMQ's warnings and Hopwire's own problems. A bridge that is down is left out,
// because ActiveMQ stays "Good" then, and load balancers that ask this MBean rely on it.
func findings(v *View) (list []finding) {
	for _, d := range unconsumedWithProducers(v) {
		list = append(list, finding{"org.apache.activemq.noConsumer", "WARNING",
			"Queue " + d.PhysicalName + " has no consumers",
			v.destinationName(parseDestination(d.Name)).String()})
	}
	usage := func(id, store string, percent int) {
		if percent > nearlyFull {
			list = append(list, finding{"org.apache.activemq." + id, "WARNING",
				fmt.Sprintf("%s Store size is within %d%% of its limit", store, percent),
				v.status().DataFolder})
		}
	}
	usage("StoreLimit", "Message", storePercent(v))
	usage("TempStoreLimit", "TempMessage", tempPercent(v))
	usage("JobSchedulerLimit", "JobSchedulerMessage", schedulerPercent(v))
	for _, p := range v.overview().Health.Problems {
		if p.Part != "bridge" {
			list = append(list, finding{"hopwire." + p.Part, "ERROR", p.Text, p.Part})
		}
	}
	return list
}

// unconsumedWithProducers returns those queues in the order of their names. It asks first for the
// queues with the most producers, because describing thousands of idle queues would cost more.
func unconsumedWithProducers(v *View) []operate.Destination {
	q := operate.DestinationQuery{Kinds: []operate.Kind{operate.Queue}, Filter: operate.NoConsumer,
		Sort: operate.ByProducers, Descending: true}
	isIdle := func(d operate.Destination) bool { return d.Producers == 0 }
	for q.Limit = 16; ; q.Limit *= 16 {
		list := slices.DeleteFunc(v.query(q), isIdle)
		if len(list) < q.Limit {
			slices.SortFunc(list, func(x, y operate.Destination) int { return cmp.Compare(x.Name, y.Name) })
			return list
		}
	}
}

func healthStatus(v *View) string {
	var text strings.Builder
	for _, f := range findings(v) {
		fmt.Fprintf(&text, "%s: %s %s from %s , ", f.id, f.level, f.message, f.resource)
	}
	if text.Len() == 0 {
		return "Good"
	}
	return "Getting Worried {" + text.String() + " }"
}

const healthStatusClass = jmxPackage + "HealthStatus"

func healthTable(v *View, _ arguments) (Table, error) {
	t := Table{Type: "HealthStatus", Columns: &Composite{healthStatusClass, finding{}.fields()},
		Index: []string{"healthId", "level", "message", "resource"}}
	for _, f := range findings(v) {
		t.Rows = append(t.Rows, f.fields())
	}
	return t, nil
}

func healthList(v *View, _ arguments) (list HealthList, _ error) {
	for _, f := range findings(v) {
		list = append(list, &Composite{healthStatusClass, f.fields()})
	}
	return list, nil
}

var healthClass = &Class{Name: jmxPackage + "HealthView", Description: "The broker's health",
	Attributes: []Attribute{attr("CurrentStatus", healthStatus)},
	Operations: slices.Concat(
		op(healthTable, "health()"),
		op(healthList, "healthList()"),
		op(func(v *View, _ arguments) (string, error) { return healthStatus(v), nil }, "healthStatus()"),
	),
}

func schedulerBeans(v *View, _ ObjectName) []Bean {
	if !v.settings().Scheduler {
		return nil
	}
	return []Bean{{v.name("service", "JobScheduler", "name", "JMS"), schedulerClass, v}}
}

// jobZone returns the scheduler's time zone, in which the times of jobs are written and read.
func (v *View) jobZone() *time.Location { return cmp.Or(v.settings().SchedulerZone, time.Local) }

// jobTime formats a time as ActiveMQ's scheduler does.
func (v *View) jobTime(ms int64) string {
	return time.UnixMilli(ms).In(v.jobZone()).Format(time.DateTime)
}

// timeRange returns the range of the arguments start and finish, or all time without them. The
// times are in whole seconds, so the range includes the whole last second.
func timeRange(a arguments, zone *time.Location) (fromMs, toMs int64, err error) {
	if _, given := a["start"]; !given {
		return 0, math.MaxInt64, nil
	}
	finish := a.text("finish")
	if _, given := a["finish"]; !given {
		finish = a.text("start")
	}
	from, err1 := time.ParseInLocation(time.DateTime, a.text("start"), zone)
	to, err2 := time.ParseInLocation(time.DateTime, finish, zone)
	if err1 != nil || err2 != nil {
		return 0, 0, BadRequest("write a time as yyyy-MM-dd HH:mm:ss")
	}
	return from.UnixMilli(), to.Add(time.Second).UnixMilli() - 1, nil
}

func (v *View) jobRow(j operate.Job) object {
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // 0 if the message lacks the property
		return n
	}
	repeat := number(j.Repeat)
	if repeat > 0 {
		repeat = max(0, repeat-j.Fired)
	}
	return object{"jobId": j.ID, "next": v.jobTime(j.DueMs), "start": v.jobTime(j.ArrivedMs),
		"cronEntry": j.Cron, "delay": number(j.Delay), "period": number(j.Period),
		"repeat": int(repeat), "destinationName": parseDestination(j.Destination).Name}
}

func jobTable(v *View, fromMs, toMs int64) Table {
	out := Table{Type: "Scheduled Jobs", Index: []string{"jobId"},
		Columns: &Composite{"org.apache.activemq.broker.scheduler.Job", v.jobRow(operate.Job{})}}
	for _, j := range v.jobs() {
		if j.DueMs < fromMs || j.DueMs > toMs {
			continue
		}
		row := v.jobRow(j)
		out.Rows = append(out.Rows, row)
		if !v.Spend(len(row)) {
			break
		}
	}
	return out
}

// nextDue returns when the next job is due, or -1 as ActiveMQ does if there is none.
func nextDue(v *View) int64 {
	next := int64(-1)
	for _, j := range v.jobs() {
		if next < 0 || j.DueMs < next {
			next = j.DueMs
		}
	}
	return next
}

// findJob returns the job with that id, or the zero value. It also accepts the id of the job's
// message, because in ActiveMQ the two are the same.
func findJob(v *View, id string) operate.Job {
	for _, j := range v.jobs() {
		if j.ID == id || j.MessageID == id {
			return j
		}
	}
	return operate.Job{}
}

func nextJobs(v *View) Table { return jobTable(v, 0, nextDue(v)) }

var schedulerClass = &Class{Name: jmxPackage + "JobSchedulerView",
	Description: "The scheduled messages",
	Attributes: []Attribute{
		attr("ScheduledMessageCount", func(v *View) int { return int(v.counts().Scheduled) }),
		attr("DelayedMessageCount", func(v *View) (n int) {
			for _, j := range v.jobs() {
				if j.Redelivery || j.IsDelayed {
					n++
				}
			}
			return n
		}),
		attr("AllJobs", func(v *View) Table { return jobTable(v, 0, math.MaxInt64) }),
		attr("NextScheduleJobs", nextJobs),
		attr("NextScheduleTime", func(v *View) string { return v.jobTime(nextDue(v)) }),
	},
	Operations: slices.Concat(
		op(func(v *View, a arguments) (Table, error) {
			from, to, err := timeRange(a, v.jobZone())
			return jobTable(v, from, to), err
		}, "getAllJobs(includeDestinationName boolean)", "getAllJobs(start, finish)",
			"getAllJobs(start, finish, includeDestinationName boolean)"),
		op(func(v *View, _ arguments) (Table, error) { return nextJobs(v), nil },
			"getNextScheduleJobs(includeDestinationName boolean)"),
		op(func(v *View, a arguments) (int, error) {
			return int(findJob(v, a.text("jobId")).Fired), nil
		}, "getExecutionCount(jobId)"),
		action(func(v *View, a arguments) error {
			err := v.ops.RemoveJob(v.ctx, a.text("jobId"))
			if message.KindOf(err) == message.NotFound {
				err = v.ops.RemoveJob(v.ctx, findJob(v, a.text("jobId")).ID)
			}
			return ignoreNotFound(err)
		}, "removeJob(jobId)"),
		action(func(v *View, a arguments) error {
			from, to, err := timeRange(a, v.jobZone())
			if err == nil {
				_, err = v.ops.RemoveJobs(v.ctx, from, to)
			}
			return err
		}, "removeAllJobs()", "removeAllJobs(start, finish)", "removeAllJobsAtScheduledTime(start)"),
	),
}

// transaction is the state of a prepared XA branch's MBean.
type transaction struct {
	v   *View
	xid string // XID:[FORMAT,globalId=HEX,branchId=HEX]
}

func transactionBeans(v *View, _ ObjectName) (beans []Bean) {
	for _, t := range v.status().Transactions {
		beans = append(beans, Bean{v.name("transactionType", "RecoveredXaTransaction", "xid", t.ID),
			transactionClass, transaction{v, t.ID}})
	}
	return beans
}

func decide(commit bool) func(transaction, arguments) error {
	return func(t transaction, _ arguments) error {
		return t.v.ops.Decide(t.v.ctx, t.xid, commit)
	}
}

var transactionClass = &Class{Name: jmxPackage + "RecoveredXATransactionView",
	Description: "A prepared XA transaction",
	Attributes: []Attribute{
		attr("FormatId", func(t transaction) int {
			text, _, _ := strings.Cut(strings.TrimPrefix(t.xid, "XID:["), ",")
			n, _ := strconv.Atoi(text) // the broker has written it
			return n
		}),
	},
	Operations: slices.Concat(action(decide(true), "heuristicCommit()"),
		action(decide(false), "heuristicRollback()")),
	Omitted: []string{"BranchQualifier", "GlobalTransactionId"},
}
