package mbean

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// destination is the state of a queue's or topic's MBean.
type destination struct {
	v *View
	*operate.Destination
}

func destinationBeans(v *View, pattern ObjectName) (beans []Bean) {
	typePattern, hasType := pattern.lookup("destinationType")
	namePattern, hasName := pattern.lookup("destinationName")
	if !hasName {
		namePattern = "*"
	}
	for _, k := range kinds {
		if hasType && !Glob(typePattern, k.typeName) {
			continue
		}
		list := v.candidates(k.model, namePattern)
		for i := range list {
			beans = append(beans, v.destinationBean(&list[i]))
		}
	}
	return beans
}

func (v *View) destinationBean(d *operate.Destination) Bean {
	name := parseDestination(d.Name)
	b := Bean{v.destinationName(name), topicClass, destination{v, d}}
	if name.IsQueue() {
		b.Class = queueClass
	}
	return b
}

// candidates returns at least the destinations of a kind whose escaped name matches the pattern.
// One destination is looked up directly. A search is needed if an underscore in its name stands for
// another character.
func (v *View) candidates(kind operate.Kind, pattern string) []operate.Destination {
	if name := unescaper.Replace(pattern); !hasWildcard(pattern) && !strings.Contains(name, "?") {
		d, err := v.ops.Destination(v.ctx, string(kind)+"://"+name)
		switch {
		case err == nil:
			return []operate.Destination{*d}
		case message.KindOf(err) != message.NotFound:
			v.err = err
			return nil
		case !strings.ContainsAny(pattern, "_&"):
			return nil
		}
	}
	// The longest part that is certain to be in the name narrows the search. Next to a wildcard, a
	// part could be the remainder of an escape such as &amp;.
	longest := ""
	for part := range strings.FieldsFuncSeq(pattern, func(c rune) bool {
		return strings.ContainsRune("*?_", c)
	}) {
		if len(part) > len(longest) && !strings.ContainsAny(part, "&;") &&
			!insideEscape.MatchString(part) {
			longest = part
		}
	}
	if longest == "" {
		return v.destinations(kind)
	}
	return v.query(operate.DestinationQuery{Kinds: []operate.Kind{kind}, Search: longest})
}

// insideEscape matches what could be a part of &qe;, &amp; or &ast;.
var insideEscape = regexp.MustCompile(`^[qeampst]{1,3}$`)

// omittedOfDestination lists the attributes of ActiveMQ's destination MBeans that are not served:
// settings without an effect here, and statistics that Hopwire does not keep.
var omittedOfDestination = strings.Fields(`AdvancedMessageStatisticsEnabled
	AdvancedNetworkStatisticsEnabled DequeuedMessageBrokerInTime DequeuedMessageBrokerOutTime
	DequeuedMessageClientId DequeuedMessageId DequeuedMessageTimestamp DuplicateFromStoreCount
	EnableAudit EnqueuedMessageBrokerInTime EnqueuedMessageClientId EnqueuedMessageId
	EnqueuedMessageTimestamp MaxUncommittedExceededCount Options SendDuplicateFromStoreToDLQ
	SlowConsumerStrategy UseCache`)

var destinationInterfaces = []string{jmxPackage + "DestinationViewMBean"}

var topicClass = &Class{Name: jmxPackage + "TopicView", Description: "A topic",
	Interfaces: destinationInterfaces,
	Attributes: destinationAttributes, Operations: sendOperations, Omitted: omittedOfDestination}

var queueClass = &Class{Name: jmxPackage + "QueueView", Description: "A queue",
	Interfaces: destinationInterfaces,
	Attributes: slices.Concat(destinationAttributes, []Attribute{
		attr("Paused", func(d destination) bool { return d.Paused }),
		// As in ActiveMQ, a queue's cursor shares the queue's memory.
		attr("CursorMemoryUsage", func(d destination) int64 { return d.MemoryBytes }),
		attr("CursorPercentUsage", memoryPercent),
	}),
	Operations: slices.Concat(sendOperations, browseOperations, queueOperations),
	Omitted: slices.Concat(omittedOfDestination, strings.Fields(`CacheEnabled CursorFull
		MessageGroups MessageGroupType`)),
}

// ActiveMQ's defaults for two settings that have no effect here.
const (
	defaultPageSize         = 200
	defaultBlockedWarningMs = 30_000
)

func memoryPercent(d destination) int { return operate.Percent(d.MemoryBytes, d.MemoryLimitBytes) }

var destinationAttributes = []Attribute{
	attr("Name", func(d destination) string { return d.PhysicalName }),
	attr("QueueSize", func(d destination) int64 { return d.Size }),
	attr("EnqueueCount", func(d destination) int64 { return d.Enqueued }),
	attr("DequeueCount", func(d destination) int64 { return d.Dequeued }),
	attr("DispatchCount", func(d destination) int64 { return d.Dispatched }),
	attr("ForwardCount", func(d destination) int64 { return d.Forwarded }),
	attr("InFlightCount", func(d destination) int64 { return d.Unacknowledged }),
	attr("ExpiredCount", func(d destination) int64 { return d.Expired }),
	attr("NetworkEnqueues", func(d destination) int64 { return d.Received }),
	attr("NetworkDequeues", func(d destination) int64 { return d.Forwarded }),
	attr("ConsumerCount", func(d destination) int64 { return int64(d.Subscriptions) }),
	attr("ProducerCount", func(d destination) int64 { return int64(d.Producers) }),
	attr("MessagesCachedCount", func(d destination) int64 { return d.Resident }),
	attr("MemoryUsageByteCount", func(d destination) int64 { return d.MemoryBytes }),
	attr("MemoryPercentUsage", memoryPercent),
	attr("MemoryUsagePortion", func(d destination) float32 {
		if d.Policy.HasMemoryLimit {
			return 0 // ActiveMQ's value for a limit that is no share of the broker's
		}
		return 1
	}),
	writable("MemoryLimit", func(d destination) int64 { return d.MemoryLimitBytes },
		func(d destination, bytes int64) error {
			return d.v.ops.SetLimit(d.v.ctx, operate.MemoryLimit, d.Name, bytes)
		}),
	// All destinations share the broker's temp store, as in ActiveMQ.
	attr("TempUsageLimit", func(d destination) int64 { return d.v.tempUsage().LimitBytes }),
	attr("TempUsagePercentUsage", func(d destination) int { return tempPercent(d.v) }),
	attr("AverageEnqueueTime", func(d destination) float64 { return d.EnqueueMs.Average() }),
	attr("MinEnqueueTime", func(d destination) int64 { return d.EnqueueMs.Min }),
	attr("MaxEnqueueTime", func(d destination) int64 { return d.EnqueueMs.Max }),
	attr("AverageMessageSize", func(d destination) int64 { return int64(d.MessageBytes.Average()) }),
	attr("MinMessageSize", func(d destination) int64 { return d.MessageBytes.Min }),
	attr("MaxMessageSize", func(d destination) int64 { return d.MessageBytes.Max }),
	attr("BlockedSends", func(d destination) int64 { return d.BlockedSends }),
	attr("TotalBlockedTime", func(d destination) int64 { return d.BlockedMs }),
	attr("AverageBlockedTime", func(d destination) float64 { return d.AverageBlockedMs() }),
	attr("StoreMessageSize", func(d destination) int64 { return d.StoredBytes }),
	attr("DLQ", func(d destination) bool { return d.GetsDeadLetters }),
	attr("ProducerFlowControl", func(d destination) bool { return d.Policy.ProducerFlowControl }),
	attr("PrioritizedMessages", func(d destination) bool { return d.Policy.Prioritized }),
	attr("AlwaysRetroactive", func(d destination) bool { return d.Policy.AlwaysRetroactive }),
	attr("MaxBrowsePageSize", browseLimit),
	attr("MaxProducersToAudit", func(d destination) int { return d.Policy.MaxProducersToAudit }),
	attr("MaxAuditDepth", func(d destination) int { return d.Policy.MaxAuditDepth }),
	attr("MaxPageSize", func(d destination) int {
		return cmp.Or(d.Policy.MaxPageSize, defaultPageSize)
	}),
	attr("BlockedProducerWarningInterval", func(d destination) int64 {
		return cmp.Or(d.Policy.BlockedWarningMs, defaultBlockedWarningMs)
	}),
	attr("Subscriptions", func(d destination) []ObjectName {
		if d.Subscriptions == 0 {
			return nil
		}
		q := operate.EndpointQuery{Destination: parseDestination(d.Name)}
		return namesOf(d.v.endpoints(q).subscriptions)
	}),
}

// queryDestinations implements queryQueues and queryTopics, whose result is JSON in a string. It
// has the attributes under the names of their Java properties, such as queueSize.
func queryDestinations(v *View, kind operate.Kind, a arguments) (string, error) {
	q := struct{ Name, Filter, SortColumn, SortOrder string }{SortColumn: "name"}
	if err := json.Unmarshal([]byte(cmp.Or(a.text("filter"), "{}")), &q); err != nil {
		return "", BadRequest("the filter is not a JSON object of strings: %v", err)
	}
	page, size := a.number("page"), a.number("pageSize")
	if page < 1 || size < 1 {
		return "", BadRequest("page and pageSize must be at least 1")
	}
	var beans []Bean
	list := v.query(operate.DestinationQuery{Kinds: []operate.Kind{kind}, Search: q.Name})
	for i := range list {
		d := &list[i]
		if v.Spend(1) && strings.Contains(d.PhysicalName, q.Name) && passesFilter(d, q.Filter) {
			beans = append(beans, v.destinationBean(d))
		}
	}
	sortBeans(beans, q.SortColumn)
	if strings.EqualFold(q.SortOrder, "desc") {
		slices.Reverse(beans)
	}
	count := int64(len(beans))
	from := min(min(page-1, count)*min(size, count), count)
	data := object{}
	for _, b := range beans[from : from+min(size, count-from)] {
		properties := object{}
		for name, value := range v.Values(b, nil) {
			properties[strings.ToLower(name[:1])+name[1:]] = value
		}
		data[b.Name.String()] = properties
	}
	return JSONText(object{"data": Plain(data), "count": count}), nil
}

func passesFilter(d *operate.Destination, filter string) bool {
	switch filter {
	case "empty":
		return d.Size == 0
	case "nonEmpty":
		return d.Size > 0
	case "noConsumer":
		return d.Subscriptions == 0
	case "nonAdvisory":
		return !parseDestination(d.Name).IsAdvisory()
	}
	return true
}

// sortBeans sorts destinations, which are in the order of their names, by a numeric attribute.
func sortBeans(beans []Bean, column string) {
	i := slices.IndexFunc(destinationAttributes, func(a Attribute) bool {
		return strings.EqualFold(a.Name, column)
	})
	if i < 0 {
		return
	}
	number := func(b Bean) float64 {
		switch n := destinationAttributes[i].get(b.state).(type) {
		case int:
			return float64(n)
		case int64:
			return float64(n)
		case float64:
			return n
		}
		return 0
	}
	slices.SortStableFunc(beans, func(x, y Bean) int { return cmp.Compare(number(x), number(y)) })
}
