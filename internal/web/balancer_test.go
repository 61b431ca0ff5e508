package web_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"hopwire/internal/server"
	"hopwire/test/kit/must"
)

func TestOnlyTheProbesAcceptAProxyHeader(t *testing.T) {
	const (
		v2    = "\r\n\r\n\x00\r\nQUIT\n"
		local = v2 + "\x20\x00\x00\x00" // as in a health check
		tcp4  = v2 + "\x21\x11\x00\x0c" + "\x7f\x00\x00\x01\x7f\x00\x00\x01\x30\x39\x1f\xe1"
		v1    = "PROXY TCP4 127.0.0.1 127.0.0.1 12345 8161\r\n"
	)
	s := start(t, server.HTTPOptions{})
	status := func(header, path string) int {
		conn := must.Get(net.Dial("tcp", strings.TrimPrefix(s.url, "http://")))(t)
		defer conn.Close()
		must.Get(io.WriteString(conn, header+"GET "+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n"))(t)
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	for header, want := range map[string][2]int{
		"":                   {http.StatusOK, http.StatusOK},
		local:                {http.StatusOK, http.StatusBadRequest},
		tcp4:                 {http.StatusOK, http.StatusBadRequest},
		v1:                   {http.StatusOK, http.StatusBadRequest},
		"PROXY nonsense\r\n": {0, 0},
	} {
		got := [2]int{status(header, "/health/ready"), status(header, "/api/v1/overview")}
		if got != want {
			t.Errorf("after %q the probe and the API answer %v, want %v", header, got, want)
		}
	}
}
