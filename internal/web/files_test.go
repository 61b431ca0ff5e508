package web_test

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/certs"
)

func startFiles(t *testing.T) (s *site, dir string) {
	dir = filepath.Join(t.TempDir(), "files")
	return start(t, server.HTTPOptions{FileServer: dir, FileServerLimit: 9 << 20,
		Users: certs.File(t, "users",
			[]byte(users+"app: k3y, fileserver\nboth: k3y, fileserver, user\n"))}), dir
}

// transfer sends a body of unknown length, as Java's client does. login is USER:PASSWORD, or "".
func (s *site) transfer(method, path, login, body string) (int, string, http.Header) {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	r.Close = true
	if body != "" {
		r.Body = io.NopCloser(strings.NewReader(body))
	}
	if user, password, given := strings.Cut(login, ":"); given {
		r.SetBasicAuth(user, password)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, string(data), resp.Header
}

func TestFilesNeedALoginAndAPasswordInAPathOpensNothingElse(t *testing.T) {
	s, _ := startFiles(t)
	for _, c := range []struct {
		method, path, login string
		want                int
	}{
		{"PUT", "/fileserver/f", "", 401}, {"PUT", "/fileserver/f", "bob:l00k", 403},
		{"GET", "/fileserver/f", "bob:l00k", 404}, {"PUT", "/fileserver/f", "ann:s3cret", 204},
		{"GET", "/fileserver/f", "", 401}, {"DELETE", "/fileserver/f", "", 401},
		{"GET", "/fileserver/f", "bob:l00k", 200}, {"DELETE", "/fileserver/f", "bob:l00k", 403},
		{"PUT", "/fileserver/f", "both:k3y", 204}, {"PUT", "/fileserver/f", "app:k3y", 204},
		{"GET", "/fileserver/login/app/k3y/f", "", 200}, {"GET", "/fileserver/login/app/bad/f", "", 401},
		{"PUT", "/fileserver/login/ann/s3cret/f", "", 403},
		{"GET", "/fileserver/login/both/k3y/f", "", 403},
		{"GET", "/api/v1/overview", "app:k3y", 403}, {"GET", "/api/v1/overview", "both:k3y", 200},
		{"MOVE", "/fileserver/f", "ann:s3cret", 405}, {"POST", "/fileserver/f", "ann:s3cret", 405},
		{"DELETE", "/fileserver/login/app/k3y/f", "", 204}, {"GET", "/fileserver/f", "app:k3y", 404},
	} {
		if got, text, _ := s.transfer(c.method, c.path, c.login, ""); got != c.want {
			t.Errorf("%v: %d %s", c, got, text)
		}
	}
	if log := s.log.String(); strings.Contains(log, "k3y") || strings.Contains(log, "s3cret") ||
		strings.Count(log, "an upload was refused") != 1 {
		t.Errorf("the log is\n%s", log)
	}
}

func TestNoNameOrLinkLeadsOutOfTheFolder(t *testing.T) {
	s, dir := startFiles(t)
	outside := filepath.Join(filepath.Dir(dir), "outside")
	for _, err := range []error{os.WriteFile(outside, []byte("private"), 0o600),
		os.MkdirAll(filepath.Join(dir, "sub"), 0o700), os.Symlink(outside, filepath.Join(dir, "link")),
		os.Symlink("..", filepath.Join(dir, "up"))} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"", "..", "../outside", "%2e%2e%2foutside", "..%5coutside", outside,
		"up/outside", "sub", "sub/f", ".upload-x", "a%00b", "a%0ab", strings.Repeat("n", 256), "link"} {
		for _, method := range []string{"GET", "DELETE", "PUT"} {
			status, text, _ := s.transfer(method, "/fileserver/"+name, "app:k3y", "changed")
			replacesLink := method == "PUT" && name == "link"
			if status < 400 != replacesLink || strings.Contains(text, dir) {
				t.Errorf("%s %s: %d %s", method, name, status, text)
			}
		}
	}
	if data, err := os.ReadFile(outside); string(data) != "private" {
		t.Errorf("the file outside has %q: %v", data, err)
	}
}

func TestAnUploadIsLimitedAndIsNeverAPage(t *testing.T) {
	s, dir := startFiles(t)
	const path, script = "/fileserver/a.html", "<html><script>alert(1)</script>"
	page := script + strings.Repeat(" ", 9<<20-len(script)) // more than other requests may have
	if status, text, _ := s.transfer("PUT", path, "app:k3y", page); status != 204 {
		t.Fatal(status, text)
	}
	if status, text, _ := s.transfer("PUT", path, "app:k3y", page+"!"); status != 413 {
		t.Error(status, text)
	}
	_, got, h := s.transfer("GET", path, "app:k3y", "")
	if got != page || h.Get("Content-Type") != "application/octet-stream" ||
		h.Get("Content-Disposition") != "attachment" || h.Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("%d bytes with %v", len(got), h)
	}
	if files, err := os.ReadDir(dir); len(files) != 1 {
		t.Errorf("the folder has %v: %v", files, err)
	}
}
