// Package telemetry sends the spans of package trace to an OpenTelemetry collector.
//
// OpenTelemetry's packages parse the trace context, sample, describe the broker as a resource, and
// provide the messages of OTLP. Two parts of its SDK are not used. Its tracer copies each span
// three times, which at 1 % sampling would add over 3 % to the CPU time of a broker. And its HTTP
// client links all of gRPC, which would add a fifth to the binary. The variables are those of the
// specification's "OTLP Exporter Configuration" and "Environment Variable Specification".
//
// The event loop only puts a span into a channel, and drops it if that is full. So no collector can
// delay a message.
package telemetry

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"golang.org/x/net/http/httpguts"
)

// The specification's defaults.
const (
	defaultEndpoint      = "http://localhost:4318"
	defaultTimeout       = 10 * time.Second
	defaultDelay         = 5 * time.Second
	defaultExportTimeout = 30 * time.Second
	defaultBatchSize     = 512
)

const (
	// defaultQueueSize is eight times the specification's, because a broker dispatches in bursts.
	defaultQueueSize = 16_384
	// maxQueueSize is the highest queue size and batch size, in spans, that a user may set.
	maxQueueSize = 1_000_000
)

// Config says where and how spans are sent.
type Config struct {
	// Ignored describes each variable that has a wrong value, and counts as not set.
	Ignored []string

	endpoint *url.URL
	headers  http.Header
	timeout  time.Duration // of one request
	gzip     bool
	tls      *tls.Config

	sampler       sdktrace.Sampler // chooses among the traces that their senders have sampled
	delay         time.Duration    // the longest time for which spans wait to fill a batch
	exportTimeout time.Duration    // of one batch, with its repeated requests
	batchSize     int
	queueSize     int
}

// Collector returns the address of the collector, without what may be secret.
func (c *Config) Collector() string { return c.endpoint.Scheme + "://" + c.endpoint.Host }

// variables reads the environment.
type variables func(name string) string

// option returns the value and the name of an exporter's variable. That for traces has precedence.
func (get variables) option(suffix string) (value, name string) {
	name = "OTEL_EXPORTER_OTLP_TRACES_" + suffix
	if get(name) == "" {
		name = "OTEL_EXPORTER_OTLP_" + suffix
	}
	return strings.TrimSpace(get(name)), name
}

// ReadConfig reads the OTEL_* variables. It returns nil and no error if they ask for no spans. An
// error never quotes a value that may be secret.
//
// A wrong value is ignored, as the specification demands, unless it says where spans go or how the
// collector is trusted. A default could then send them, and a key, to somebody else.
func ReadConfig(getenv func(string) string) (*Config, error) {
	get := variables(getenv)
	endpoint, _ := get.option("ENDPOINT")
	exporters := strings.FieldsFunc(strings.ToLower(get("OTEL_TRACES_EXPORTER")),
		func(r rune) bool { return r == ',' || r == ' ' })
	if strings.EqualFold(get("OTEL_SDK_DISABLED"), "true") || slices.Contains(exporters, "none") {
		return nil, nil
	}
	c := &Config{timeout: defaultTimeout, delay: defaultDelay, exportTimeout: defaultExportTimeout,
		batchSize: defaultBatchSize, queueSize: defaultQueueSize}
	if !slices.Contains(exporters, "otlp") {
		if len(exporters) > 0 {
			err := fmt.Errorf("OTEL_TRACES_EXPORTER is %.40q; set it to otlp", exporters[0])
			if endpoint == "" || slices.Contains(otherExporters, exporters[0]) {
				return nil, err
			}
			c.Ignored = append(c.Ignored, err.Error())
		}
		if endpoint == "" {
			return nil, nil
		}
	}
	if err := errors.Join(c.readProtocol(get), c.readEndpoint(get), c.readTLS(get)); err != nil {
		return nil, err
	}
	c.readHeaders(get)
	c.readTransfer(get)
	c.readSampler(get)
	c.readBatching(get)
	return c, nil
}

// otherExporters are valid in the specification, and ask for spans to go elsewhere.
var otherExporters = []string{"zipkin", "jaeger", "console", "logging", "otlp/stdout"}

// optionNames returns the two variables of an exporter's option, in the order of precedence.
func optionNames(suffix string) []string {
	return []string{"OTEL_EXPORTER_OTLP_TRACES_" + suffix, "OTEL_EXPORTER_OTLP_" + suffix}
}

// parser stores a variable's value, or else changes nothing and says what is wrong. The error
// continues a sentence that begins with the variable's name.
type parser func(text string) error

// read parses the first of some variables that is set and valid, and returns its name.
func (c *Config) read(get variables, parse parser, names ...string) string {
	for _, name := range names {
		text := strings.TrimSpace(get(name))
		if text == "" {
			continue
		}
		err := parse(text)
		if err == nil {
			return name
		}
		c.Ignored = append(c.Ignored, name+" "+err.Error())
	}
	return ""
}

func (c *Config) readProtocol(get variables) error {
	var protocol string
	name := c.read(get, oneOf(&protocol, "http/protobuf", "http/json", "grpc"),
		optionNames("PROTOCOL")...)
	// A receiver for HTTP accepts both encodings on one port.
	if protocol == "grpc" {
		return fmt.Errorf("%s is grpc; set it to http/protobuf, and use the collector's port for"+
			" HTTP, usually 4318", name)
	}
	return nil
}

func (c *Config) readEndpoint(get variables) error {
	text, name := get.option("ENDPOINT")
	u, err := url.Parse(cmp.Or(text, defaultEndpoint))
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return fmt.Errorf("%s is not a URL such as %s", name, defaultEndpoint)
	}
	c.endpoint = u
	if name == "OTEL_EXPORTER_OTLP_ENDPOINT" { // the variable for traces has the whole URL
		u.Path = strings.TrimSuffix(u.Path, "/") + "/v1/traces"
		u.RawPath = ""
	}
	return nil
}

func (c *Config) readHeaders(get variables) {
	c.headers = http.Header{}
	// The general variable does not stand in for a wrong one: it may have another collector's key.
	_, name := get.option("HEADERS")
	c.read(get, c.parseHeaders, name)
}

func (c *Config) parseHeaders(text string) error {
	headers := http.Header{}
	for i, pair := range strings.Split(text, ",") {
		if strings.TrimSpace(pair) == "" {
			continue
		}
		key, escaped, found := strings.Cut(pair, "=")
		key = strings.TrimSpace(key)
		value, err := url.PathUnescape(strings.TrimSpace(escaped))
		if !found || err != nil || !httpguts.ValidHeaderFieldName(key) ||
			!httpguts.ValidHeaderFieldValue(value) {
			return fmt.Errorf("has a wrong entry %d; write NAME=VALUE with a percent-encoded value", i+1)
		}
		headers.Set(key, value)
	}
	c.headers = headers
	return nil
}

func oneOf(to *string, words ...string) parser {
	return func(text string) error {
		if !slices.Contains(words, strings.ToLower(text)) {
			return fmt.Errorf("is %.40q; give a value such as %s", text, words[0])
		}
		*to = strings.ToLower(text)
		return nil
	}
}

func milliseconds(to *time.Duration) parser {
	return func(text string) error {
		ms, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return fmt.Errorf("is %.40q; give milliseconds, such as %d", text, to.Milliseconds())
		}
		*to = time.Duration(ms) * time.Millisecond
		return nil
	}
}

func spanCount(to *int) parser {
	return func(text string) error {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > maxQueueSize {
			return fmt.Errorf("is %.40q; give a number from 1 to %d", text, maxQueueSize)
		}
		*to = n
		return nil
	}
}

func (c *Config) readBatching(get variables) {
	c.read(get, milliseconds(&c.delay), "OTEL_BSP_SCHEDULE_DELAY")
	c.read(get, milliseconds(&c.exportTimeout), "OTEL_BSP_EXPORT_TIMEOUT")
	c.read(get, spanCount(&c.batchSize), "OTEL_BSP_MAX_EXPORT_BATCH_SIZE")
	c.read(get, spanCount(&c.queueSize), "OTEL_BSP_MAX_QUEUE_SIZE")
	c.delay = max(c.delay, time.Millisecond)
	c.batchSize = min(c.batchSize, c.queueSize)
}

// readSampler reads the sampler. Each span of a broker has a sampled parent, so a sampler that is
// based on the parent keeps all of them, as do the vendors' samplers.
func (c *Config) readSampler(get variables) {
	var sampler string
	c.read(get, oneOf(&sampler, "traceidratio", "always_on", "always_off", "parentbased_always_on",
		"parentbased_always_off", "parentbased_traceidratio", "parentbased_jaeger_remote",
		"jaeger_remote", "xray"), "OTEL_TRACES_SAMPLER")
	c.sampler = sdktrace.AlwaysSample()
	switch sampler {
	case "always_off":
		c.sampler = sdktrace.NeverSample()
	case "traceidratio":
		c.read(get, c.parseRatio, "OTEL_TRACES_SAMPLER_ARG")
	}
}

func (c *Config) parseRatio(text string) error {
	ratio, err := strconv.ParseFloat(text, 64)
	inRange := ratio >= 0 && ratio <= 1 // false for NaN
	if err != nil || !inRange {
		return fmt.Errorf("is %.40q; give a number from 0 to 1", text)
	}
	c.sampler = sdktrace.TraceIDRatioBased(ratio)
	return nil
}

func (c *Config) readTransfer(get variables) {
	c.read(get, milliseconds(&c.timeout), optionNames("TIMEOUT")...)
	var compression string
	c.read(get, oneOf(&compression, "gzip", "none"), optionNames("COMPRESSION")...)
	c.gzip = compression == "gzip"
}

func (c *Config) readTLS(get variables) error {
	c.tls = &tls.Config{}
	if file, name := get.option("CERTIFICATE"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		c.tls.RootCAs = x509.NewCertPool()
		if !c.tls.RootCAs.AppendCertsFromPEM(pem) {
			return fmt.Errorf("%s: %s has no certificate in PEM format", name, file)
		}
	}
	certificate, name := get.option("CLIENT_CERTIFICATE")
	key, _ := get.option("CLIENT_KEY")
	if certificate == "" && key == "" {
		return nil
	}
	// Each connection reads the files again, so that renewed ones take effect.
	c.tls.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(certificate, key)
		return &pair, err
	}
	if _, err := c.tls.GetClientCertificate(nil); err != nil {
		return fmt.Errorf("%s and its CLIENT_KEY must name files in PEM format: %w", name, err)
	}
	return nil
}
