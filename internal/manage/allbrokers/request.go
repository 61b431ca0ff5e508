package allbrokers

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

// Prefix is the path below which a broker serves its JSON API.
const Prefix = "/api/v1"

// maxAnswerBytes limits an answer in JSON, and one event.
const maxAnswerBytes = 256 << 20

// maxLineBytes limits a line of an export. It suffices for a body of 100 MiB in Base64.
const maxLineBytes = maxAnswerBytes

const eventStream = "text/event-stream"

// API is the JSON API of one broker.
type API interface {
	// Open sends a request for a path below Prefix, and returns the body of a response with status
	// 200. The request is a POST if it has a body.
	Open(ctx context.Context, path string, body []byte, accept string) (io.ReadCloser, error)
}

// Get asks a query whose answer is a T.
func Get[T any](ctx context.Context, api API, path string, query url.Values) (*T, error) {
	return decode[T](api.Open(ctx, path+"?"+query.Encode(), nil, ""))
}

// Post sends a request whose answer is a T.
func Post[T, R any](ctx context.Context, api API, path string, request R) (*T, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	return decode[T](api.Open(ctx, path, body, ""))
}

func decode[T any](body io.ReadCloser, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	defer body.Close()
	answer := new(T)
	if err := json.NewDecoder(io.LimitReader(body, maxAnswerBytes)).Decode(answer); err != nil {
		return nil, errBrokenOff(err)
	}
	_, _ = io.CopyN(io.Discard, body, 1<<10) // at its end, the connection can be used again
	return answer, nil
}

func errBrokenOff(cause error) error {
	return message.Errorf(message.Unavailable, "its answer broke off: %w", cause)
}

// Follow sends a request that is answered with events: any number of a P, and then a T or an error.
func Follow[T, P any](ctx context.Context, api API, path string, body []byte, progress func(*P),
) (*T, error) {
	events, err := api.Open(ctx, path, body, eventStream)
	if err != nil {
		return nil, err
	}
	defer events.Close()
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, maxAnswerBytes)
	kind := ""
	for lines.Scan() {
		if name, isKind := bytes.CutPrefix(lines.Bytes(), []byte("event: ")); isKind {
			kind = string(name)
		}
		data, isData := bytes.CutPrefix(lines.Bytes(), []byte("data: "))
		switch {
		case !isData:
		case kind == "progress":
			if sofar := new(P); json.Unmarshal(data, sofar) == nil {
				progress(sofar)
			}
		case kind == "done":
			return decode[T](io.NopCloser(bytes.NewReader(data)), nil)
		case kind == "error":
			return nil, ProblemError(http.StatusInternalServerError, data)
		}
	}
	return nil, errBrokenOff(cmp.Or(lines.Err(), io.ErrUnexpectedEOF))
}

// kinds are the kinds of errors that HTTP statuses stand for. Any other status is Unavailable.
var kinds = map[int]message.ErrorKind{
	http.StatusNotFound:            message.NotFound,
	http.StatusUnauthorized:        message.Denied,
	http.StatusForbidden:           message.Denied,
	http.StatusConflict:            message.IllegalState,
	http.StatusUnprocessableEntity: message.InvalidSelector,
}

// ProblemError returns the error that a problem document describes. status is that of the response.
func ProblemError(status int, document []byte) error {
	problem := struct {
		Status int
		Detail string
	}{Status: status, Detail: "it answers " + http.StatusText(status)}
	_ = json.Unmarshal(document, &problem) // a proxy may have sent a page instead
	kind, known := kinds[problem.Status]
	if !known {
		kind = message.Unavailable
	}
	if strings.Contains(problem.Detail, ": unexpected property") {
		return message.Errorf(kind, "%w; upgrade it (%.2000s)", operate.ErrUnknownOption, problem.Detail)
	}
	return message.Errorf(kind, "%.2000s", problem.Detail)
}

// getPage asks for a list of at most limit items, or with 0 for all. It refuses a longer answer
// before it builds the items, which take far more memory than their JSON.
func getPage[T any](ctx context.Context, api API, path string, query url.Values, limit int,
) (*Page[T], error) {
	raw, err := Get[struct {
		Total int64
		Items json.RawMessage
	}](ctx, api, path, query)
	if err != nil {
		return nil, err
	}
	page := &Page[T]{Total: raw.Total}
	items := json.NewDecoder(bytes.NewReader(raw.Items))
	_, err = items.Token() // the opening bracket
	for err == nil && items.More() {
		if limit > 0 && len(page.Items) == limit {
			return nil, message.Errorf(message.Unavailable, "it has answered with more than the %d items"+
				" that it was asked for", limit)
		}
		var item T
		err = items.Decode(&item)
		page.Items = append(page.Items, item)
	}
	if err != nil {
		return nil, errBrokenOff(err)
	}
	return page, nil
}
