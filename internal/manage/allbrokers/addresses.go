package allbrokers

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/charset"
	"hopwire/internal/manage/operate"
)

// FileName is the name of the file of peers, unless an option names another. It lies beside the
// broker's configuration file.
const FileName = "http-peers.txt"

const maxFileBytes = 1 << 20

// address is the address of an HTTP port, in a form in which equal addresses compare equal.
type address struct{ scheme, host, port, path string }

func parseAddress(text string) (address, error) {
	valid, err := operate.ParseConsoleURL(text)
	if err != nil {
		return address{}, err
	}
	u, err := url.Parse(string(valid))
	if err != nil {
		return address{}, err
	}
	a := address{scheme: u.Scheme, host: strings.ToLower(u.Hostname()), port: u.Port(),
		path: strings.TrimSuffix(u.EscapedPath(), "/")}
	a.port = cmp.Or(a.port, map[string]string{"http": "80", "https": "443"}[a.scheme])
	return a, nil
}

func (a address) String() string {
	return a.scheme + "://" + net.JoinHostPort(a.host, a.port) + a.path
}

func (a address) isLoopback() bool {
	ip, _ := netip.ParseAddr(a.host) // a name gives the zero value
	return ip.IsLoopback() || a.host == "localhost"
}

func (a address) isPattern() bool { return strings.Contains(a.host, "*") }

// covers reports whether a line of the file permits an address. As in a certificate, * stands for
// the first label of a host name.
func (a address) covers(other address) bool {
	domain, isPattern := strings.CutPrefix(a.host, "*.")
	if !isPattern {
		return a == other
	}
	label, rest, _ := strings.Cut(other.host, ".")
	isLabel := label != "" && strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
	a.host = other.host
	return a == other && isLabel && rest == domain && net.ParseIP(other.host) == nil
}

// addressList is the content of the file of peers.
type addressList []address

func (l addressList) covers(a address) bool {
	return slices.ContainsFunc(l, func(line address) bool { return line.covers(a) })
}

// CheckFile reports the first mistake in a file of peers. A missing file has none.
func CheckFile(path string) error {
	_, err := readList(path)
	return err
}

func readList(path string) (list addressList, err error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || path == "" {
		return nil, nil
	}
	if err == nil && !info.Mode().IsRegular() { // opening a pipe would wait for its writer
		return nil, fmt.Errorf("%s is not a file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than 1 MiB; cover many hosts with one line, as in"+
			" https://*.example.com:8161", path)
	}
	text := strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(charset.Text(data))
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		a, err := parseLine(line)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		list = append(list, a)
	}
	return list, nil
}

func parseLine(line string) (address, error) {
	if !utf8.ValidString(line) {
		return address{}, errors.New(charset.InvalidLine + "; " + charset.SaveAsUTF8)
	}
	if strings.ContainsAny(line, ", \t") {
		return address{}, errors.New("write one address on each line")
	}
	a, err := parseAddress(line)
	if err == nil && strings.Contains(strings.TrimPrefix(a.host, "*."), "*") {
		return a, errors.New("* can only stand for the first label, as in https://*.example.com:8161")
	}
	return a, err
}
