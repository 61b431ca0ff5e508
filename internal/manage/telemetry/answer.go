package telemetry

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// The fields of OTLP's answers. Their generated types are in a package that links gRPC.
const (
	responsePartialSuccess = 1 // of ExportTraceServiceResponse
	partialRejectedSpans   = 1 // of ExportTracePartialSuccess
	partialErrorMessage    = 2
	statusMessage          = 2 // of google.rpc.Status
)

// answer is an encoded protobuf message. A field that is missing or malformed reads as zero.
type answer []byte

// readAnswer returns nil for a body of another type, such as a proxy's error page.
func readAnswer(r *http.Response) answer {
	body, _ := io.ReadAll(io.LimitReader(r.Body, maxResponseBytes)) // the status counts in any case
	if !strings.Contains(r.Header.Get("Content-Type"), "protobuf") {
		return nil
	}
	return body
}

// field returns the encoded value of a field.
func (a answer) field(number protowire.Number, typ protowire.Type) []byte {
	for {
		n, t, size := protowire.ConsumeField(a)
		if size < 0 {
			return nil
		}
		if n == number && t == typ {
			return a[protowire.SizeTag(n):size]
		}
		a = a[size:]
	}
}

func (a answer) bytes(number protowire.Number) []byte {
	value, _ := protowire.ConsumeBytes(a.field(number, protowire.BytesType))
	return value
}

func (a answer) integer(number protowire.Number) int64 {
	value, _ := protowire.ConsumeVarint(a.field(number, protowire.VarintType))
	return int64(value)
}

// partialSuccess is the answer of a collector that has rejected some spans, or has a warning. OTLP
// forbids repeating the request.
type partialSuccess struct {
	rejected int64
	remark   string
}

func (p *partialSuccess) Error() string {
	return fmt.Sprintf("the collector rejects %d of a batch's spans%s", p.rejected, p.remark)
}

// partialSuccessOf returns nil for a full success.
func (c *Config) partialSuccessOf(response answer) error {
	part := answer(response.bytes(responsePartialSuccess))
	p := &partialSuccess{rejected: max(0, part.integer(partialRejectedSpans)),
		remark: c.quote(part.bytes(partialErrorMessage))}
	if p.rejected == 0 && p.remark == "" {
		return nil
	}
	return p
}

// minKeyBytes is the length from which a word in the request's headers or URL is taken for a key.
const minKeyBytes = 6

// quote returns a collector's text as the end of an error, without the keys that it may repeat.
func (c *Config) quote(remark []byte) string {
	if len(remark) == 0 {
		return ""
	}
	text := string(remark)
	password, _ := c.endpoint.User.Password()
	sent := [][]string{{password}}
	sent = slices.AppendSeq(sent, maps.Values(c.headers))
	sent = slices.AppendSeq(sent, maps.Values(c.endpoint.Query()))
	for word := range strings.FieldsSeq(strings.Join(slices.Concat(sent...), " ")) {
		if len(word) >= minKeyBytes {
			text = strings.ReplaceAll(text, word, "***")
		}
	}
	return fmt.Sprintf(": %.300s", text)
}

// maxRetryAfter keeps one wrong answer from ending all spans until a restart.
const maxRetryAfter = time.Hour

// retryAfter returns the time that the header Retry-After names, in seconds or as a date (RFC 9110,
// 10.2.3), or else the zero time.
func retryAfter(h http.Header, now time.Time) time.Time {
	text := h.Get("Retry-After")
	date, _ := http.ParseTime(text)
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		date = now.Add(time.Duration(seconds) * time.Second)
	}
	if date.Sub(now) > maxRetryAfter {
		return now.Add(maxRetryAfter)
	}
	return date
}
