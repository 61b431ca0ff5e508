package server

import (
	"context"
	"io"

	"hopwire/internal/broker/admin"
	"hopwire/internal/manage/export"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/search"
)

// Search implements operate.Searches.
func (mg *management) Search(ctx context.Context, r operate.SearchRequest,
	progress func(*operate.SearchResult)) (*operate.SearchResult, error) {
	found, err := search.NewCollector(r)
	if err != nil {
		return nil, err
	}
	if r.Cutoff == "" {
		queue, _ := parseSingleName(r.Queue) // eachMessage reports an invalid name
		cutoff, err := mg.cutoffOf(ctx, queue, r.Consumed)
		if err != nil {
			return nil, err
		}
		r.Cutoff = cutoff.String()
	}
	scanned, err := mg.eachMessage(ctx, r, found.Add, func(sofar operate.Applied) {
		if progress != nil {
			progress(found.Progress(sofar))
		}
	})
	if err != nil {
		return nil, err
	}
	result := found.Result(*scanned)
	result.Cutoff = r.Cutoff
	return result, nil
}

// Export implements operate.Searches.
func (mg *management) Export(ctx context.Context, r operate.SearchRequest, w io.Writer) error {
	matcher, err := search.NewMatcher(r.MessageFilter)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	_, err = mg.eachMessage(ctx, r, func(x admin.Listed) {
		if !matcher.MatchesStored(x.Message) {
			return
		}
		if err := export.WriteStored(w, x); err != nil {
			cancel(err)
		}
	}, nil)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// eachMessage calls visit, on the caller's goroutine, with the messages that have the request's ids
// and match its selector.
func (mg *management) eachMessage(ctx context.Context, r operate.SearchRequest,
	visit func(admin.Listed),
	progress func(operate.Applied)) (*operate.Applied, error) {
	request, err := parseSelection(r.Queue, r.Selector, r.IDs, r.Shown)
	if err != nil {
		return nil, err
	}
	request.Action = admin.List
	request.Consumed = r.Consumed
	// The screen selects nothing, so the request needs no Visit.
	return mg.scan(ctx, request, func(x admin.Listed) bool { visit(x); return false }, progress)
}
