// Package console serves the web console, a single page that works through the JSON API.
//
// Its sources are in the directory console at the root of the repository. `make console` builds
// them into dist, which is committed, so that building the broker needs no Node.js.
package console

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"
)

//go:embed dist
var dist embed.FS

// policy lets the page load only its own files and talk only to its own broker. With Trusted Types
// the browser also refuses to turn any string into markup or code.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self';" +
	" connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none';" +
	" require-trusted-types-for 'script'; trusted-types 'none'"

// contentTypes replaces package mime, whose answers depend on the machine's configuration.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".txt":  "text/plain; charset=utf-8",
	".svg":  "image/svg+xml",
}

// file is one file of the console, ready to be served.
type file struct {
	contentType, caching string
	digest               string
	plain, compressed    []byte
}

// site maps URL paths to files.
type site map[string]*file

// New returns the handler of the console at /. It redirects the pages of ActiveMQ's /admin/ there.
func New() http.Handler {
	s := site{}
	err := fs.WalkDir(dist, "dist", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			s[strings.TrimPrefix(name, "dist")], err = load(name)
		}
		return err
	})
	if err != nil {
		panic(err) // the files are part of the program
	}
	s["/"] = s["/index.html"]
	return s
}

func load(name string) (*file, error) {
	plain, err := dist.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if _, err := w.Write(plain); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	digest := sha256.Sum256(plain)
	f := &file{contentType: contentTypes[path.Ext(name)], caching: "private, no-cache",
		digest: fmt.Sprintf("%x", digest[:12]), plain: plain, compressed: compressed.Bytes()}
	if path.Dir(name) == "dist/assets" { // their names contain a hash of their content
		f.caching = "private, max-age=31536000, immutable"
	}
	return f, nil
}

// ServeHTTP implements http.Handler.
func (s site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f := s[r.URL.Path]
	switch {
	case strings.HasPrefix(r.URL.Path, "/admin/") && strings.HasSuffix(r.URL.Path, ".action"):
		// After a redirect, a script would take the console's status 200 for success.
		http.Error(w, "the actions of ActiveMQ's console are not served; use /api/jolokia, or a"+
			" command such as hopwire purge", http.StatusGone)
	case f == nil && !strings.HasPrefix(r.URL.Path+"/", "/admin/"):
		http.Error(w, "no such path; the console is at /", http.StatusNotFound)
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "use GET for this path", http.StatusMethodNotAllowed)
	case f == nil:
		// http.Redirect would make the address absolute, which loses a proxy's path prefix.
		up := strings.Count(r.URL.EscapedPath(), "/") - 1
		w.Header().Set("Location", "./"+strings.Repeat("../", up))
		w.WriteHeader(http.StatusFound)
	default:
		f.serve(w, r)
	}
}

func (f *file) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", f.contentType)
	h.Set("Content-Security-Policy", policy)
	h.Set("Cache-Control", f.caching)
	h.Add("Vary", "Accept-Encoding")
	content, tag := f.plain, f.digest
	if acceptsGzip(r.Header.Get("Accept-Encoding")) {
		content, tag = f.compressed, tag+"-gzip"
		h.Set("Content-Encoding", "gzip")
	}
	h.Set("ETag", strconv.Quote(tag))
	r.Header.Del("Range") // the files are small, and a list of many ranges is expensive
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}

func acceptsGzip(header string) bool {
	for item := range strings.SplitSeq(strings.ReplaceAll(header, " ", ""), ",") {
		if coding, weight, _ := strings.Cut(item, ";q="); coding == "gzip" {
			q, err := strconv.ParseFloat(weight, 64)
			return err != nil || q > 0
		}
	}
	return false
}
