package inspect

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// This file has the texts of an explanation that name limits, users of memory and virtual
// destinations.

// fix returns what an operator can do about a reason.
func (x *explainer) fix(reason message.Reason) string {
	switch {
	case reason == message.NoConsumer && x.d.Durable != nil:
		return offlineFix(x.d.Durable)
	case reason == message.Paused && x.named != nil:
		return "run " + resumeCommand(x.named.Name)
	case reason == message.WindowFull && x.named != nil && !x.named.Name.IsQueue():
		return message.InFlight.Releases() // further subscribers would not share its messages
	case reason == message.MemoryFull:
		return x.memoryFix(x.Ingress.Bottleneck(x.named, false))
	case reason == message.StoreFull && x.named != nil:
		return x.storeFix(x.Ingress.Bottleneck(x.named, true))
	case reason == message.DestinationFull:
		return x.quotaAdvice(x.named).Fix
	case reason == message.TempFull:
		return x.tempFix()
	}
	return reason.Releases()
}

// commands returns the command lines of fix; see ExplainRow.Commands.
func (x *explainer) commands(reason message.Reason) []string {
	switch {
	case reason == message.NoConsumer:
		return freeingCommands(x.d)
	case reason == message.Paused && x.named != nil:
		return []string{resumeCommand(x.named.Name)}
	case reason == message.StoreFull && x.named != nil:
		x.storeUsers()
		return freeingCommands(x.largestUser)
	case reason == message.DestinationFull:
		if q := x.Ingress.Bottleneck(x.named, true).FullQuota(); q != nil && len(q.Holders()) > 0 {
			return freeingCommands(largestHolders(q)[0])
		}
	}
	return reason.Commands()
}

func resumeCommand(queue message.Destination) string {
	return "hopwire resume " + advice.Argument(ShortName(queue))
}

func usageText(limit, used int64) string {
	return "(" + plural.Bytes(limit) + ", of which " + plural.Bytes(used) + " are used)"
}

func atOwnLimit(d *dest.Destination) bool {
	return d.Usage.Limit() > 0 && d.Usage.Used() >= d.Usage.Limit()
}

func (in *Inspector) memoryFix(d *dest.Destination) string {
	if atOwnLimit(d) {
		return "consume messages from this destination, or raise the memoryLimit of its policyEntry " +
			usageText(d.Usage.Limit(), d.Usage.Used())
	}
	return "consume messages from any destination, or raise memoryUsage " +
		usageText(in.Dests.Memory.Limit(), in.Dests.Memory.Used())
}

// policyText says which policyEntry applies to a destination, and what limits its memory.
func (in *Inspector) policyText(d *dest.Destination) string {
	text := "no policyEntry applies"
	if d.Policy.Source != "" {
		text = "the policyEntry at " + d.Policy.Source + " applies"
	}
	if limit := d.Usage.Limit(); limit > 0 && d.Policy.Memory.ProducerFlowControl {
		text += "; its memoryLimit " + usageText(limit, d.Usage.Used()) + " is for this destination alone"
	} else if limit > 0 {
		text += "; its memoryLimit blocks no producer, because producerFlowControl is off"
	}
	for _, q := range d.Quotas() {
		text += "; its stored messages are limited by " + quotaSetting(d, q)
	}
	if all := in.Dests.Memory; all.Limit() > 0 {
		text += "; all destinations share memoryUsage " + usageText(all.Limit(), all.Used())
	}
	return text
}

// tempFix names tempUsage or the disk, whichever has less left.
func (in *Inspector) tempFix() string {
	space, limit := in.Dests.Temp.Space(), in.Dests.Temp.LimitBytes()
	onDisk := space.FreeBytes - space.ReserveBytes
	if limit > 0 && (space.FreeBytes < 0 || limit-space.UsedBytes <= onDisk) {
		return "consume messages from any destination, or raise tempUsage " +
			usageText(limit, space.UsedBytes)
	}
	return diskFix(space, message.TempFull, "")
}

func (j *judge) storeFix(d *dest.Destination) string {
	space, free := j.Journal.Storage().Space(), j.storeUsers().Fix
	if !j.Ingress.OverStoreLimit(d) {
		return diskFix(space, message.StoreFull, free)
	}
	mark := ""
	if p := d.Policy.Memory.StoreHighWaterPercent; p < 100 {
		mark = fmt.Sprintf(", or raise the storeUsageHighWaterMark of its policyEntry (%d%%)", p)
	}
	return cmp.Or(free, "consume messages from any destination") + ", or raise storeUsage " +
		usageText(j.Ingress.StoreLimitBytes(), space.UsedBytes+j.Journal.PendingBytes()) + mark
}

// diskFix takes the fix that frees most of the store, or "".
func diskFix(space store.Space, reason message.Reason, free string) string {
	if space.FreeBytes < 0 {
		return reason.Releases()
	}
	return cmp.Or(free, "consume messages") + ", or free disk space (" +
		plural.Bytes(space.FreeBytes) + " are free, and " + plural.Bytes(space.ReserveBytes) +
		" must stay free)"
}

// memoryUsers names this many destinations, and this many subscribers of each. It leaves out those
// with less than one part in minShareDivisor of the memory in use.
const (
	maxDestinationsNamed = 3
	maxSubscribersNamed  = 2
	minShareDivisor      = 20
)

// memoryUsers names the users of the memory that sends to a destination wait for, or returns "".
func (in *Inspector) memoryUsers(d *dest.Destination) string {
	users, total := slices.Clone(in.Dests.All()), in.Dests.Memory.Used()
	if atOwnLimit(d) {
		users, total = []*dest.Destination{d}, d.Usage.Used()
	}
	least := max(1, total/minShareDivisor)
	users = slices.DeleteFunc(users, func(d *dest.Destination) bool { return d.Usage.Used() < least })
	slices.SortStableFunc(users, func(x, y *dest.Destination) int {
		return cmp.Compare(y.Usage.Used(), x.Usage.Used())
	})
	var texts []string
	for _, d := range users[:min(len(users), maxDestinationsNamed)] {
		texts = append(texts, memoryOf(d, least))
	}
	if len(texts) == 0 {
		return ""
	}
	return "the memory is used by " + strings.Join(texts, "; ")
}

// memoryOf says how much memory a destination uses, and for which subscribers.
func memoryOf(d *dest.Destination, least int64) string {
	sizes := map[string]int64{}
	if d.Queue != nil {
		d.Queue.EachHeld(func(e *queue.Entry) {
			if s, ok := e.Owner.(dest.Subscriber); ok {
				sizes[labelWithAddress(s)] += e.Message.Size()
			}
		})
	} else {
		for _, s := range d.Subscribers() {
			label := labelWithAddress(s)
			s.Backlog().Each(func(it dest.BacklogItem) {
				if it.Dest == d {
					sizes[label] += it.Message.Size()
				}
			})
		}
	}
	maps.DeleteFunc(sizes, func(_ string, n int64) bool { return n < least })
	labels := slices.SortedFunc(maps.Keys(sizes), func(x, y string) int {
		return cmp.Or(cmp.Compare(sizes[y], sizes[x]), cmp.Compare(x, y))
	})
	text := d.Name.String()
	if d.Durable != nil {
		text = "durable subscription " + d.Durable.String()
	}
	var shares strings.Builder
	for _, label := range labels[:min(len(labels), maxSubscribersNamed)] {
		fmt.Fprintf(&shares, ", of which %s for %s", plural.Bytes(sizes[label]), label)
	}
	return text + " (" + plural.Bytes(d.Usage.Used()) + shares.String() + ")"
}

func labelWithAddress(s dest.Subscriber) string {
	if c, ok := s.(dest.Consumer); ok {
		return c.Label() + " at " + c.Conn().Remote.Place()
	}
	return s.Label()
}

// virtualRemark describes a destination's part in virtual destinations, or returns "".
func (in *Inspector) virtualRemark(d *dest.Destination) string {
	var parts []string
	if topic := in.Dests.Virtual().Feeder(d.Name); topic != nil && topic.SelectorAware {
		parts = append(parts, "a virtual topic fills this queue only with messages that match a"+
			" connected consumer (selectorAware)"+in.cachedSelectorsText(d))
	} else if topic != nil {
		parts = append(parts, "a virtual topic fills this queue")
	}
	if !d.IsVirtual() {
		return strings.Join(parts, "; ")
	}
	var targets []string
	for _, t := range d.VirtualTargets() {
		if t.To != d.Name {
			targets = append(targets, t.To.String())
		}
	}
	if len(targets) == 0 {
		targets = []string{"no queue yet (a virtual topic fills only queues that exist)"}
	}
	parts = append(parts, "virtual destinations may forward its messages to "+
		strings.Join(shorten(targets), ", "))
	in.Ingress.EachBlockingTarget(d, func(at *dest.Destination, reason message.Reason) {
		parts = append(parts, "sends are blocked by "+at.Name.String()+" ("+string(reason)+")")
	})
	return strings.Join(parts, "; ")
}

func (in *Inspector) cachedSelectorsText(d *dest.Destination) string {
	texts := in.Dests.CachedSelectors(d.Name.Name)
	if len(texts) == 0 {
		return ""
	}
	for i, text := range texts {
		texts[i] = cmp.Or(text, "everything")
	}
	return " or the cached selectors " + strings.Join(shorten(texts), " | ")
}

func shorten(all []string) []string {
	const limit = 10
	if len(all) <= limit {
		return all
	}
	return append(all[:limit], "and "+strconv.Itoa(len(all)-limit)+" more")
}
