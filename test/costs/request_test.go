package costs

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// growth says how the cost of a request may depend on the broker's size.
type growth int

const (
	// flat is for reading one counter, or acting on one thing. It costs the same at both sizes.
	flat growth = iota
	// linear is for a request that lists or reads all things of a kind.
	linear
	// scanning is linear, for a request that reads all messages of the queue backlog.
	scanning
	// surveyed is linear, for a result that the broker reuses for the requests that follow it.
	surveyed
)

// limit returns the highest ratio of the costs at the two sizes.
func (g growth) limit() float64 {
	if g == flat {
		return 2
	}
	return 13
}

// request is one thing that an operator can ask for.
type request struct {
	name   string
	growth growth
	// prepare creates what the request acts on. Only run is measured, and undo follows it.
	prepare    func(*site) (run, undo func())
	inActiveMQ bool
}

// row is a request of a command or of a route. Its text may have placeholders.
type row struct {
	growth     growth
	text, undo string
}

// requestOf returns the request of a row, which perform can send.
func requestOf(r row, perform func(s *site, text string)) request {
	return request{name: r.text, growth: r.growth, prepare: func(s *site) (run, undo func()) {
		text := s.expand(r.text)
		return func() { perform(s, text) }, func() {
			if r.undo != "" {
				perform(s, r.undo)
			}
		}
	}}
}

// allRequests returns the requests of all tables. It asks a site for those tables.
func allRequests(s *site) []request {
	return slices.Concat(commandRequests(s), routeRequests(s), beanRequests(s))
}

// checkTable fails unless each of the product's names has a row or a reason to have none, and each
// row and reason belongs to such a name.
func checkTable(s *site, names, rows []string, excused map[string]string) {
	known := slices.Concat(rows, slices.Collect(maps.Keys(excused)))
	for _, name := range names {
		if !slices.Contains(known, name) {
			s.t.Errorf("%q has no row, so its cost is not checked", name)
		}
	}
	for _, name := range known {
		if !slices.Contains(names, name) {
			s.t.Errorf("%q has a row, but does not exist", name)
		}
	}
}

// measure prepares a request, and passes the function that runs it to the meter.
func (s *site) measure(r *request, meter func(run func())) {
	run, undo := r.prepare(s)
	if r.growth == surveyed {
		wait.For(s.t, wait.Timeout, "the end of the last survey's reuse",
			func() (string, bool) { return "", time.Now().After(s.sharedUntil) })
	}
	began := time.Now()
	meter(run)
	if r.growth == surveyed { // by the rule of server.shared
		reuse := min(max(500*time.Millisecond, 10*time.Since(began)), 5*time.Second)
		s.sharedUntil = time.Now().Add(reuse)
	}
	undo()
}

var placeholder = regexp.MustCompile(`\$[a-z]+`)

// expand creates what the placeholders of a text stand for, and puts their names into it.
func (s *site) expand(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string {
		switch name {
		case "$id":
			return s.nextID("backlog")
		case "$key": // of one message in the second half of the backlog
			s.made++
			return fmt.Sprint("k", int(s.size)-1-s.made%(int(s.size)/2))
		case "$cutoff":
			var use struct{ Cutoff string }
			s.decode(s.do("GET /api/v1/durables/use?clientId=reader1&name=kept", ""), &use)
			return use.Cutoff
		case "$letter":
			return s.nextID("late.first")
		case "$letters":
			return s.addDeadLetters(s.newName("late."))
		case "$batch":
			return s.fill(s.newName("batch"), s.size.batch())
		case "$queue":
			return s.fill(s.newName("small"), 1)
		case "$topic":
			topic := s.newName("small")
			s.send(client.Topic(topic), client.NewText("m"))
			s.commit()
			return topic
		case "$new":
			return s.newName("new")
		case "$client":
			return s.connect(s.newName("guest")).ClientID()
		case "$away":
			return s.addOfflineDurable()
		case "$job":
			return s.addJob()
		case "$xid":
			return s.addPreparedBranch()
		case "$file":
			return filepath.Join(s.t.TempDir(), "file")
		case "$openwire":
			return s.openWire
		case "$http":
			return s.http
		}
		s.t.Fatalf("%s is no placeholder", name)
		return ""
	})
}

// do sends a request such as "GET /metrics", and returns the body of its response. Of a stream of
// events, it reads the first.
func (s *site) do(line, body string) []byte {
	method, path, _ := strings.Cut(line, " ")
	r := must.Get(http.NewRequestWithContext(s.t.Context(), method, s.http+path,
		strings.NewReader(body)))(s.t)
	r.Header.Set("Content-Type", "application/json")
	response, err := s.httpClient.Do(r)
	must.OK(s.t, err)
	defer response.Body.Close()
	if response.Header.Get("Content-Type") == "text/event-stream" {
		for lines := bufio.NewReader(response.Body); ; {
			if data := must.Get(lines.ReadString('\n'))(s.t); strings.HasPrefix(data, "data:") {
				return []byte(data)
			}
		}
	}
	answer := must.Get(io.ReadAll(response.Body))(s.t)
	if response.StatusCode != http.StatusOK {
		s.t.Errorf("%s %s: %s: %.300s", line, body, response.Status, answer)
	}
	return answer
}

func (s *site) decode(text []byte, into any) { must.OK(s.t, json.Unmarshal(text, into)) }
