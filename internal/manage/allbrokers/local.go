package allbrokers

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"

	"hopwire/internal/base/rungroup"
)

// inProcess is an http.RoundTripper that calls a handler. With it, a broker asks itself exactly as
// it asks the others, and a slave asks its master.
type inProcess struct{ handler http.Handler }

// RoundTrip implements http.RoundTripper.
func (t inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	reader, writer := io.Pipe()
	w := &pipedResponse{header: http.Header{}, body: writer, begun: make(chan struct{})}
	if r.Body == nil {
		r.Body = http.NoBody // a handler expects one
	}
	stop := context.AfterFunc(r.Context(), func() { writer.CloseWithError(r.Context().Err()) })
	group := rungroup.New(context.Background())
	group.Go("request to this broker", func(context.Context) error {
		defer group.Stop()
		defer stop()
		defer func() {
			// Like net/http, this survives a panic. That is how a handler breaks off its response.
			if cause := recover(); cause != nil {
				w.WriteHeader(http.StatusInternalServerError)
				writer.CloseWithError(fmt.Errorf("%v", cause))
			}
		}()
		t.handler.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		return writer.Close()
	})
	select {
	case <-w.begun:
		return &http.Response{StatusCode: w.status, Header: w.sent, Body: reader}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// pipedResponse is the http.ResponseWriter of inProcess.
type pipedResponse struct {
	header http.Header
	body   *io.PipeWriter

	once   sync.Once
	begun  chan struct{} // closed when status and sent are set
	status int
	sent   http.Header
}

func (w *pipedResponse) Header() http.Header { return w.header }

func (w *pipedResponse) WriteHeader(status int) {
	w.once.Do(func() {
		w.status = status
		w.sent = w.header.Clone()
		close(w.begun)
	})
}

func (w *pipedResponse) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(p)
}

func (w *pipedResponse) Flush() { w.WriteHeader(http.StatusOK) }
