package server

import (
	"context"
	"errors"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/guard"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store"
)

// maxReadWait is how long an operator's request waits for the memory of a page.
const maxReadWait = time.Minute

// Browse implements operate.Queries. The loop only collects the messages; they are decoded on the
// caller's goroutine.
func (mg *management) Browse(ctx context.Context, r operate.BrowseRequest) (*operate.MessagePage,
	error) {
	request, err := parseBrowse(r)
	if err != nil {
		return nil, err
	}
	if !request.Queue.IsZero() {
		if request.Cutoff, err = mg.cutoffOf(ctx, request.Queue, r.Consumed); err != nil {
			return nil, err
		}
	}
	share, err := mg.reserveRead(ctx, operate.MaxBrowseBytes)
	if err != nil {
		return nil, err
	}
	var ( // the loop fills these, and has finished unless there is an error
		page   operate.MessagePage
		listed []admin.Listed
		bytes  int64
		names  = map[message.BrokerID]string{}
	)
	request.Visit = func(x admin.Listed) bool {
		size := x.Message.Size()
		page.More = len(listed) == r.Limit || len(listed) > 0 && bytes+size > operate.MaxBrowseBytes
		if !page.More {
			bytes += size
			x.Message = x.Message.Clone()
			listed = append(listed, x)
			mg.nameBrokers(x.Message, names)
		}
		return !page.More && r.ID == ""
	}
	total, err := mg.list(ctx, r, request)
	if err != nil {
		share.resize(0)
		return nil, err
	}
	page.Total = total
	page.Consumed = r.Consumed
	page.Cutoff = request.Cutoff.String()
	inflateBytes := operate.MaxBrowseBytes
	for i := range listed {
		page.Items = append(page.Items, operate.FromListed(listed[i], r.BodyBytes, names, &inflateBytes))
		if r.RetainedOf != "" || r.Job != "" {
			page.Items[i].State = ""
		}
		listed[i].Message = nil // its text has been copied
	}
	share.resize(bytes + int64(operate.MaxBrowseBytes-inflateBytes))
	context.AfterFunc(ctx, func() { share.resize(0) })
	return &page, nil
}

// nameBrokers adds the names of the brokers that have forwarded a message. It runs on the loop.
func (mg *management) nameBrokers(m *message.Message, names map[message.BrokerID]string) {
	for _, id := range m.BrokerPath {
		names[id] = mg.b.core.BrokerName(id)
	}
}

// list passes the messages of a request to its Visit, on the loop. It returns how many their source
// has.
func (mg *management) list(ctx context.Context, r operate.BrowseRequest, request admin.Request,
) (total int64, err error) {
	visit := func(m *message.Message) (int64, error) {
		switch permit := guard.PermitOf(ctx); {
		case m == nil:
			return 0, nil
		case permit != nil && !permit.Covers(m.BelongsTo(m.Destination)):
			return 0, message.Errorf(message.Denied, "this login lacks a permission on %.200s",
				m.BelongsTo(m.Destination))
		}
		request.Visit(admin.Listed{Message: m, Redelivery: m.RedeliveryCounter})
		return 1, nil
	}
	switch {
	case r.RetainedOf != "":
		topic, err := parseSingleName(r.RetainedOf)
		if err != nil {
			return 0, err
		}
		return askLoop(ctx, mg.b, func(done func(int64, error)) {
			mg.b.core.Retained(topic, func(m *message.Message) { done(visit(m)) })
		})
	case r.Job != "":
		return askLoop(ctx, mg.b, func(done func(int64, error)) {
			hasID := func(job *store.Job) bool { return scheduler.HasID(job, r.Job) }
			mg.b.core.Job(scheduler.ParseJobID(r.Job), hasID, func(job *store.Job, err error) {
				if job == nil {
					done(0, err)
					return
				}
				done(visit(job.Message))
			})
		})
	}
	result, err := mg.scan(ctx, request, nil, nil)
	if err != nil {
		return 0, err
	}
	return result.Total, nil
}

func parseBrowse(r operate.BrowseRequest) (out admin.Request, err error) {
	switch {
	case r.Limit < 1 || r.Limit > operate.MaxBrowse:
		return out, message.Errorf(message.IllegalState, "the limit must be from 1 to %d",
			operate.MaxBrowse)
	case r.Offset < 0 || r.BodyBytes < 0:
		return out, message.Errorf(message.IllegalState, "the offset and the body size must not be"+
			" negative")
	case r.ID != "":
		out.IDs = map[string]bool{r.ID: true}
	}
	out.Action, out.Skip = admin.List, r.Offset
	switch {
	case r.Subscription != "":
		out.Durable = &network.DurableKey{ClientID: r.ClientID, Name: r.Subscription}
	case r.RetainedOf == "" && r.Job == "":
		out.Queue, err = parseSingleName(r.Queue)
		out.Consumed = r.Consumed
	}
	if err == nil && r.Entry != "" {
		out.Entries, err = parseEntries([]string{r.Entry})
	}
	if err == nil {
		out.Selector, err = parseSelector(r.Selector)
	}
	return out, err
}

// readShare is the part of the consumer.ReadBudget that one request holds. Its fields belong to the
// loop.
type readShare struct {
	b     *Broker
	wait  *consumer.ReadWait
	bytes int64
}

// reserveRead waits for a share of the budget.
func (mg *management) reserveRead(ctx context.Context, bytes int64) (*readShare, error) {
	limited, cancel := context.WithTimeout(ctx, maxReadWait)
	defer cancel()
	s, budget := &readShare{b: mg.b}, mg.b.core.ReadBudget()
	_, err := askLoop(limited, mg.b, func(done func(struct{}, error)) {
		s.wait = budget.Wait(func() {
			s.bytes = bytes
			budget.Add(bytes)
			done(struct{}{}, nil)
		})
	})
	if err == nil {
		return s, nil
	}
	s.resize(0)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = message.Errorf(message.Unavailable, "other readers of queues have held all the memory"+
			" for reading for %v; close browsers that do not read, or try again later", maxReadWait)
	}
	return nil, err
}

// resize changes the share, and gives up waiting for it. It may be called from any goroutine.
func (s *readShare) resize(bytes int64) {
	s.b.loop.Post(func() {
		budget := s.b.core.ReadBudget()
		budget.Cancel(s.wait)
		budget.Add(bytes - s.bytes)
		s.bytes = bytes
	})
}
