// Package metrics serves a broker's metrics in Prometheus's text format.
//
// The names that begin with activemq_ are those that the Prometheus JMX exporter's example
// configuration gives to ActiveMQ's attributes, so that existing dashboards work. Those that begin
// with hopwire_ have no counterpart there. docs/reference/metrics.md lists both.
//
// Each scrape reads the management model; the broker keeps no metrics of its own. The broker's
// families are written straight to the response, because a registry would allocate, check and sort
// each of 250,000 samples. client_golang provides the metrics of Go and of the process.
package metrics

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Path is the path of the handler.
const Path = "/metrics"

// The limits of a scrape. Beyond them, those with the most messages get the series.
const (
	MaxDestinations = 10_000 // queues and topics together
	MaxDurables     = 1000
)

// compressAbove is the number of destinations up to which a response is not compressed. That would
// cost more than it saves.
const compressAbove = 50

type handler struct {
	subject     operate.Subject
	process     prometheus.Gatherer
	compressors sync.Pool
}

// New returns the handler for Path.
func New(subject operate.Subject) http.Handler {
	process := prometheus.NewRegistry()
	process.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return &handler{subject: subject, process: process}
}

// snapshot is the state of a broker for one scrape.
type snapshot struct {
	*operate.Overview
	slave        bool // it waits to start, so Overview has only its name, version and group
	settings     *operate.Settings
	destinations *operate.DestinationPage
	attention    *operate.NetworkAttention
	durables     []manage.Subscription
}

func (h *handler) read(ctx context.Context) (s snapshot, err error) {
	ops, waits := h.subject.Operations()
	if waits != nil {
		status, err := h.subject.Status(ctx)
		if err != nil {
			return s, err
		}
		return snapshot{Overview: &operate.Overview{Status: *status}, slave: true}, nil
	}
	if s.Overview, err = ops.Overview(ctx); err != nil {
		return s, err
	}
	if s.settings, err = ops.Settings(ctx); err != nil {
		return s, err
	}
	s.attention, err = ops.Attention(ctx, operate.AttentionQuery{Local: true, OnlyCounts: true})
	if err != nil {
		return s, err
	}
	s.destinations, err = ops.Destinations(ctx, operate.DestinationQuery{Limit: MaxDestinations,
		Kinds: []operate.Kind{operate.Queue, operate.Topic}, Sort: operate.BySize, Descending: true})
	if err == nil && s.Counts.Durables > 0 {
		s.durables, err = ops.Durables(ctx)
	}
	return s, err
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s, err := h.read(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", string(expfmt.NewFormat(expfmt.TypeTextPlain)))
	var out io.Writer = w
	if !s.slave && len(s.destinations.Items) > compressAbove &&
		strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		compressor := h.compressor(w)
		defer h.compressors.Put(compressor)
		defer func() { _ = compressor.Close() }()
		out = compressor
	}
	// A write fails if the client has gone. The buffer then ignores all further ones.
	t := newText(out)
	defer t.close()
	writeIdentity(t, &s)
	if s.Status.Group != nil {
		writeGroup(t, s.Status.Group)
	}
	if s.slave {
		writeCertificates(t, s.Status.Certificates)
	} else {
		writeBroker(t, &s)
		writeBridges(t, &s.Status)
		writeDurables(t, s.durables)
		writeDestinations(t, s.destinations)
	}
	families, _ := h.process.Gather() // has those that could be read
	for _, family := range families {
		_, _ = expfmt.MetricFamilyToText(t.out, family)
	}
}

func (h *handler) compressor(to io.Writer) *gzip.Writer {
	if z, ok := h.compressors.Get().(*gzip.Writer); ok {
		z.Reset(to)
		return z
	}
	z, _ := gzip.NewWriterLevel(to, gzip.BestSpeed) // the level is valid
	return z
}
