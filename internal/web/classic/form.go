package classic

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/charset"
)

const formType = "application/x-www-form-urlencoded"

// readParameters sets r.Form as a servlet container would, and returns the text of a POST's
// message. Package net/http refuses a semicolon, and takes every form for UTF-8.
func readParameters(r *http.Request) (text string, err error) {
	r.Form = url.Values{}
	if r.Method != http.MethodPost {
		return "", addPairs(r.Form, r.URL.RawQuery, "")
	}
	raw, err := io.ReadAll(r.Body)
	if err != nil {
		return "", fmt.Errorf("the body cannot be read: %w", err)
	}
	// A Content-Type that is missing or malformed makes the body a text without a charset.
	mediaType, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	body := string(raw)
	if mediaType == formType {
		if err := addPairs(r.Form, body, parameters["charset"]); err != nil {
			return "", err
		}
	}
	if err := addPairs(r.Form, r.URL.RawQuery, ""); err != nil {
		return "", err
	}
	switch {
	case r.Form.Has("body"):
		return r.Form.Get("body"), nil
	case mediaType != formType:
		return decode(body, parameters["charset"])
	case !hasOnlyProperties(body):
		// This is curl -d TEXT. ActiveMQ sends an empty message, and so loses the text.
		return "", errors.New("the form has no parameter body; write body=TEXT, or send the text with" +
			" another Content-Type")
	}
	return "", nil
}

// addPairs adds the parameters of a query or a form.
func addPairs(to url.Values, encoded, encoding string) error {
	count := 0
	for pair := range strings.SplitSeq(encoded, "&") {
		if pair == "" {
			continue
		}
		count++
		if count > maxParameters {
			return errTooManyParameters
		}
		rawName, rawValue, _ := strings.Cut(pair, "=")
		name, badName := unescape(rawName, encoding)
		value, badValue := unescape(rawValue, encoding)
		if err := cmp.Or(badName, badValue); err != nil {
			return fmt.Errorf("the parameters cannot be read: %w", err)
		}
		to.Add(name, value)
	}
	return nil
}

var errTooManyParameters = fmt.Errorf("a request may have at most %d parameters", maxParameters)

func unescape(escaped, encoding string) (string, error) {
	raw, err := url.QueryUnescape(escaped)
	if err != nil {
		return "", err
	}
	return decode(raw, encoding)
}

// property matches the beginning of NAME=VALUE in a form, but not that of JSON, XML or prose.
var property = regexp.MustCompile(`^[\pL\pN_$.%-]+=`)

func hasOnlyProperties(form string) bool {
	if !strings.Contains(strings.TrimRight(form, "="), "=") && form != "" {
		return false // a text without a value, such as base64 with its padding
	}
	for pair := range strings.SplitSeq(form, "&") {
		if pair != "" && !property.MatchString(pair) {
			return false
		}
	}
	return true
}

// errCharset is for a text with bytes that mean nothing in its charset.
var errCharset = errors.New("the text is not valid in its charset; send it as UTF-8, or name its" +
	" charset in Content-Type")

// decode converts a text to UTF-8. A text in UTF-8 stays as it is, even with a byte order mark,
// because it is the application's data. Without a charset, ActiveMQ reads a body as ISO 8859-1.
func decode(raw, name string) (string, error) {
	var text string
	switch {
	case charset.Canonical(name) == charset.UTF8 && !strings.EqualFold(name, "US-ASCII"):
		return raw, nil
	case name != "":
		text = charset.Decode([]byte(raw), name)
	case charset.IsUTF16([]byte(raw)):
		text = charset.Text([]byte(raw))
	default:
		text = charset.Undeclared(raw)
	}
	if !utf8.ValidString(text) {
		return "", errCharset
	}
	return text, nil
}

// BasicAuth is r.BasicAuth for clients of either encoding. ActiveMQ's web server reads the name and
// the password as ISO 8859-1, which Python's requests sends. Browsers and curl send UTF-8.
func BasicAuth(r *http.Request) (user, password string, given bool) {
	user, password, given = r.BasicAuth()
	return charset.Undeclared(user), charset.Undeclared(password), given
}
