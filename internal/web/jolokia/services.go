package jolokia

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

func healthBeans(v *view, _ objectName) []bean {
	return []bean{{v.name("service", "Health"), healthClass, v}}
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
func findings(v *view) (list []finding) {
	for _, d := range v.query(operate.DestinationQuery{Kinds: []operate.Kind{operate.Queue},
		Filter: operate.NoConsumer}) {
		if d.Producers > 0 {
			list = append(list, finding{"org.apache.activemq.noConsumer", "WARNING",
				"Queue " + d.PhysicalName + " has no consumers",
				v.destinationName(parseDestination(d.Name)).String()})
		}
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

func healthStatus(v *view) string {
	var text strings.Builder
	for _, f := range findings(v) {
		fmt.Fprintf(&text, "%s: %s %s from %s , ", f.id, f.level, f.message, f.resource)
	}
	if text.Len() == 0 {
		return "Good"
	}
	return "Getting Worried {" + text.String() + " }"
}

// healthTable nests the findings by their four columns, as Jolokia shows a table.
func healthTable(v *view, _ arguments) (table, error) {
	root := object{}
	for _, f := range findings(v) {
		level := root
		for _, k := range []string{f.id, f.level, f.message} {
			next, _ := level[k].(object)
			if next == nil {
				next = object{}
				level[k] = next
			}
			level = next
		}
		level[f.resource] = f.fields()
	}
	return root, nil
}

var healthClass = &class{name: jmxPackage + "HealthView", description: "The broker's health",
	attributes: []attribute{attr("CurrentStatus", healthStatus)},
	operations: slices.Concat(
		op(healthTable, "health()"),
		op(func(v *view, _ arguments) ([]any, error) { return listOf(findings(v), finding.fields), nil },
			"healthList()"),
		op(func(v *view, _ arguments) (string, error) { return healthStatus(v), nil }, "healthStatus()"),
	),
}

func schedulerBeans(v *view, _ objectName) []bean {
	if !v.settings().Scheduler {
		return nil
	}
	return []bean{{v.name("service", "JobScheduler", "name", "JMS"), schedulerClass, v}}
}

// jobZone returns the scheduler's time zone, in which the times of jobs are written and read.
func (v *view) jobZone() *time.Location { return cmp.Or(v.settings().SchedulerZone, time.Local) }

// jobTime formats a time as ActiveMQ's scheduler does.
func (v *view) jobTime(ms int64) string {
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
		return 0, 0, badRequest("write a time as yyyy-MM-dd HH:mm:ss")
	}
	return from.UnixMilli(), to.Add(time.Second).UnixMilli() - 1, nil
}

func jobTable(v *view, fromMs, toMs int64) table {
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // 0 if the message lacks the property
		return n
	}
	out := table{}
	for _, j := range v.jobs() {
		if j.DueMs < fromMs || j.DueMs > toMs {
			continue
		}
		repeat := number(j.Repeat)
		if repeat > 0 {
			repeat = max(0, repeat-j.Fired)
		}
		row := object{"jobId": j.ID, "next": v.jobTime(j.DueMs), "start": v.jobTime(j.ArrivedMs),
			"cronEntry": j.Cron, "delay": number(j.Delay), "period": number(j.Period), "repeat": repeat,
			"destinationName": parseDestination(j.Destination).Name}
		out[j.ID] = row
		if !v.spend(len(row)) {
			break
		}
	}
	return out
}

// nextDue returns when the next job is due, or -1 as ActiveMQ does if there is none.
func nextDue(v *view) int64 {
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
func findJob(v *view, id string) operate.Job {
	for _, j := range v.jobs() {
		if j.ID == id || j.MessageID == id {
			return j
		}
	}
	return operate.Job{}
}

func nextJobs(v *view) table { return jobTable(v, 0, nextDue(v)) }

var schedulerClass = &class{name: jmxPackage + "JobSchedulerView",
	description: "The scheduled messages",
	attributes: []attribute{
		attr("ScheduledMessageCount", func(v *view) int { return int(v.counts().Scheduled) }),
		attr("DelayedMessageCount", func(v *view) (n int) {
			for _, j := range v.jobs() {
				if j.Redelivery || j.Delay != "" && j.Delay != "0" {
					n++
				}
			}
			return n
		}),
		attr("AllJobs", func(v *view) table { return jobTable(v, 0, math.MaxInt64) }),
		attr("NextScheduleJobs", nextJobs),
		attr("NextScheduleTime", func(v *view) string { return v.jobTime(nextDue(v)) }),
	},
	operations: slices.Concat(
		op(func(v *view, a arguments) (table, error) {
			from, to, err := timeRange(a, v.jobZone())
			return jobTable(v, from, to), err
		}, "getAllJobs(includeDestinationName boolean)", "getAllJobs(start, finish)",
			"getAllJobs(start, finish, includeDestinationName boolean)"),
		op(func(v *view, _ arguments) (table, error) { return nextJobs(v), nil },
			"getNextScheduleJobs(includeDestinationName boolean)"),
		op(func(v *view, a arguments) (int, error) {
			return int(findJob(v, a.text("jobId")).Fired), nil
		}, "getExecutionCount(jobId)"),
		action(func(v *view, a arguments) error {
			err := v.ops.RemoveJob(v.ctx, a.text("jobId"))
			if message.KindOf(err) == message.NotFound {
				err = v.ops.RemoveJob(v.ctx, findJob(v, a.text("jobId")).ID)
			}
			return ignoreNotFound(err)
		}, "removeJob(jobId)"),
		action(func(v *view, a arguments) error {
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
	v   *view
	xid string // XID:[FORMAT,globalId=HEX,branchId=HEX]
}

func transactionBeans(v *view, _ objectName) (beans []bean) {
	for _, t := range v.status().Transactions {
		beans = append(beans, bean{v.name("transactionType", "RecoveredXaTransaction", "xid", t.ID),
			transactionClass, transaction{v, t.ID}})
	}
	return beans
}

func decide(commit bool) func(transaction, arguments) error {
	return func(t transaction, _ arguments) error {
		return t.v.ops.Decide(t.v.ctx, t.xid, commit)
	}
}

var transactionClass = &class{name: jmxPackage + "RecoveredXATransactionView",
	description: "A prepared XA transaction",
	attributes: []attribute{
		attr("FormatId", func(t transaction) int {
			text, _, _ := strings.Cut(strings.TrimPrefix(t.xid, "XID:["), ",")
			n, _ := strconv.Atoi(text) // the broker has written it
			return n
		}),
	},
	operations: slices.Concat(action(decide(true), "heuristicCommit()"),
		action(decide(false), "heuristicRollback()")),
	omitted: []string{"BranchQualifier", "GlobalTransactionId"},
}
