package telemetry

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// collector answers requests without a socket, so that it works in simulated time.
type collector http.HandlerFunc

func (c collector) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	c(w, r)
	return w.Result(), nil
}

func TestTheLogHasWhatTheCollectorAnswers(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{200, "\x0a\x07\x08\x03\x12\x03old",
			`spans=3 why="the collector rejects 3 of a batch's spans: old"`},
		{200, "\x0a\x02\x08\x7f", "spans=5 "},
		{200, "\x0a\x05\x12\x03old", "has a warning"},
		{400, "\x08\x03\x12\x0abad secret", `400 Bad Request: bad ***"`},
		{400, "\x12\x7fcut", `400 Bad Request"`},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.UserAgent() != "hopwire/1.0" {
				t.Errorf("User-Agent = %q, want hopwire/1.0", r.UserAgent())
			}
			w.Header().Set("Content-Type", "application/x-protobuf")
			w.WriteHeader(c.status)
			_, _ = w.Write([]byte(c.body))
		}))
		t.Cleanup(server.Close)
		e, log, _ := run(t, "ENDPOINT="+server.URL, "HEADERS=Authorization=Bearer%20secret",
			"BSP_SCHEDULE_DELAY=3600000", "BSP_MAX_EXPORT_BATCH_SIZE=5")
		for range 5 {
			e.Add(sampledSpan())
		}
		wait.For(t, wait.Timeout, c.want, func() (string, bool) {
			return log.String(), strings.Contains(log.String(), c.want)
		})
	}
}

func TestNoBatchIsSentBeforeRetryAfter(t *testing.T) {
	// Simulated time begins with the year 2000. A batch is tried for 30 s.
	for _, header := range []string{"70", "Sat, 01 Jan 2000 00:01:10 GMT"} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			var times []time.Duration
			c := newClient(must.Get(read("ENDPOINT=http://c"))(t), "1.0")
			c.http.Transport = collector(func(w http.ResponseWriter, _ *http.Request) {
				times = append(times, time.Since(start))
				if len(times) == 1 {
					w.Header().Set("Retry-After", header)
					w.WriteHeader(http.StatusTooManyRequests)
				}
			})
			for range 2 {
				if err := c.upload(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "429") {
					t.Errorf("%s: upload returns %v, want the status 429", header, err)
				}
			}
			must.OK(t, c.upload(t.Context(), nil))
			if len(times) != 2 || times[1] != 70*time.Second {
				t.Errorf("%s: requests at %v, want 0s and 1m10s", header, times)
			}
		})
	}
}

func TestRetryAfterIsObeyedForAtMostAnHour(t *testing.T) {
	now := time.Now()
	for header, want := range map[string]time.Duration{
		"3599":                          time.Hour - time.Second,
		"3601":                          time.Hour,
		"Fri, 31 Dec 9999 00:00:00 GMT": time.Hour,
	} {
		if got := retryAfter(http.Header{"Retry-After": {header}}, now).Sub(now); got != want {
			t.Errorf("%s: pause = %v, want %v", header, got, want)
		}
	}
}
