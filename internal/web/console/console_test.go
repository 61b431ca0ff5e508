package console

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

// ask sends a request whose headers are given as name, value, name, value.
func ask(h http.Handler, method, target string, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(method, target, nil), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	h.ServeHTTP(w, r)
	return w
}

func TestThePageRefersToItsOwnFilesByRelativeURLs(t *testing.T) {
	h := New()
	page := ask(h, http.MethodGet, "/")
	links := regexp.MustCompile(`(?:src|href)="([^"]*)"`).FindAllStringSubmatch(page.Body.String(), -1)
	if len(links) < 3 {
		t.Fatalf("want a script, a style sheet and an icon in:\n%s", page.Body)
	}
	for _, link := range links {
		if !strings.HasPrefix(link[1], "./") || ask(h, http.MethodGet, link[1][1:]).Code != 200 {
			t.Errorf("%s is not a relative URL of a file", link[1])
		}
	}
}

func TestEveryFileIsTypedCompressedAndCached(t *testing.T) {
	h := New()
	for path := range h.(site) {
		plain := ask(h, http.MethodGet, path, "Accept-Encoding", "br, gzip;q=0")
		packed := ask(h, http.MethodGet, path, "Accept-Encoding", "br, gzip")
		reader, err := gzip.NewReader(packed.Body)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if text, err := io.ReadAll(reader); err != nil || !bytes.Equal(text, plain.Body.Bytes()) {
			t.Errorf("%s differs when it is compressed (%v)", path, err)
		}
		header := packed.Header()
		if header.Get("Content-Type") == "" || header.Get("Content-Encoding") != "gzip" {
			t.Errorf("%s has the header %v", path, header)
		}
		if csp := header.Get("Content-Security-Policy"); !strings.Contains(csp, "default-src 'none'") ||
			strings.Contains(csp, "unsafe") {
			t.Errorf("%s has the policy %q", path, csp)
		}
		caching := header.Get("Cache-Control")
		if strings.Contains(caching, "immutable") != strings.HasPrefix(path, "/assets/") {
			t.Errorf("%s is cached as %q", path, caching)
		}
		for tag, want := range map[string]int{plain.Header().Get("ETag"): 304, header.Get("ETag"): 200} {
			if got := ask(h, http.MethodGet, path, "If-None-Match", tag).Code; got != want {
				t.Errorf("%s with the tag %s: status %d, want %d", path, tag, got, want)
			}
		}
	}
}

func TestActiveMQsAddressesLeadToTheConsoleBehindAPrefix(t *testing.T) {
	h := New()
	for _, path := range []string{"/admin", "/admin/", "/admin/queues.jsp", "/admin/a%2Fb/c"} {
		from, err := url.Parse("http://proxy/mq" + path)
		if err != nil {
			t.Fatal(err)
		}
		to, err := from.Parse(ask(h, http.MethodGet, path).Header().Get("Location"))
		if err != nil || to.String() != "http://proxy/mq/" {
			t.Errorf("%s leads to %v (%v)", path, to, err)
		}
	}
}

func TestOtherRequestsAreRefused(t *testing.T) {
	h := New()
	for request, want := range map[string]int{"GET /assets/": 404, "GET /administrator": 404,
		"GET /../console.go": 404, "POST /": 405, "POST /admin/purgeDestination.action": 410,
		"GET /admin/purgeDestination.action?JMSDestination=orders": 410} {
		method, path, _ := strings.Cut(request, " ")
		if got := ask(h, method, path).Code; got != want {
			t.Errorf("%s: status %d, want %d", request, got, want)
		}
	}
}

func TestTheLicencesOfTheBundledLibrariesAreServed(t *testing.T) {
	text := ask(New(), http.MethodGet, "/licenses.txt").Body.String()
	for _, library := range []string{"preact", "@preact/signals", "d3-force", "uplot"} {
		if !strings.Contains(text, "## "+library+" ") {
			t.Errorf("there is no licence of %s", library)
		}
	}
}
