package survey

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/clip"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage/operate"
)

// Limits of a survey. docs/reference/network-rules.md lists them for operators.
const (
	// Timeout is how long a broker waits for the reports of its peers.
	Timeout = 3 * time.Second
	maxHops = 32

	// pieceBytes keeps a command below OpenWire's limit for a string, whatever its characters.
	pieceBytes       = 10_000
	maxQuestionBytes = 4000
	maxReportBytes   = 1 << 20
	// The reports of one survey, as one broker receives them.
	maxReports     = 5000
	maxSurveyBytes = 16 << 20
	// A JSON value of two bytes can decode to a struct of hundreds, so values are limited too.
	maxReportValues = 50_000
	maxSurveyValues = 500_000
)

// Kind is the kind of report that a Question asks for.
type Kind string

// The kinds of questions.
const (
	Map    Kind = "map"
	Locate Kind = "locate"
	Trace  Kind = "trace"
	Roster Kind = "roster"
)

// Question is the request that a survey sends to each broker.
type Question struct {
	Kind        Kind   `json:"kind"`
	Destination string `json:"destination,omitempty"` // for Locate
	// OnlyCount lets a report for Locate leave out the consumers and the reasons for waiting.
	OnlyCount bool `json:"onlyCount,omitempty"`
	// TraceQuery is for Trace. Its MessageID also restricts Locate to one message.
	operate.TraceQuery
	Hops int `json:"hops"` // the number of links that it has crossed
}

func (q *Question) destination() message.Destination {
	d, _ := message.ParseDestination(q.Destination, message.Queue)
	return d
}

// Broker identifies a broker.
type Broker struct {
	ID   message.BrokerID `json:"id"`
	Name string           `json:"name"`
}

// Report is the answer of one broker. It has either Refused or the part for the kind of question.
type Report struct {
	Broker
	Refused string `json:"refused,omitempty"` // why it does not answer
	// Unlisted is set if it refuses because its connector's lists keep the destination from the peer.
	Unlisted bool   `json:"unlisted,omitempty"`
	Peers    []Peer `json:"peers,omitempty"` // its Hopwire peers

	View     *operate.View `json:"view,omitempty"`
	Location *Location     `json:"location,omitempty"`
	Steps    *Steps        `json:"steps,omitempty"`
	Self     *Self         `json:"self,omitempty"`
}

// Peer is a Hopwire broker that the reporting broker has a bridge with.
type Peer struct {
	Broker
	NotAsked string `json:"notAsked,omitempty"` // why the question was not passed on to it
	// FeedDown is set if its bridge is down, and would bring messages to the reporting broker.
	FeedDown bool `json:"feedDown,omitempty"`
}

// Location is the part of a Report for Locate.
type Location struct {
	operate.Whereabouts
	// Absent means that the broker does not have the destination or the message. The explanation then
	// only says what its bridges would do.
	Absent bool `json:"absent,omitempty"`
	// Others are the brokers that answer no surveys, but whose consumers the bridges know.
	Others []Other `json:"others,omitempty"`
	// Treatment is nil in a report about one message or a count, and in one from 0.10.0.
	Treatment *operate.Treatment `json:"treatment,omitempty"`
}

// Other has the consumers of a broker that answers no surveys, as its peer knows them.
type Other struct {
	ID message.BrokerID `json:"id"`
	operate.Whereabouts
}

// Steps is the part of a Report for Trace.
type Steps struct {
	OneIn int    `json:"oneIn"`
	More  bool   `json:"more,omitempty"`
	Steps []Step `json:"steps,omitempty"`
}

// Step is a step with the number of brokers that the message had passed before.
type Step struct {
	operate.TraceStep
	Hops int `json:"hops,omitempty"`
}

// The verbs of commands.
const (
	ask    = "ask"
	part   = "part"
	report = "report"
	done   = "done"
)

// command is a parsed command. Its body has not been examined.
type command struct {
	verb string
	id   uint64
	body string
}

func (c command) String() string {
	return network.SurveyPrefix + c.verb + " " + strconv.FormatUint(c.id, 10) + "\n" + c.body
}

func parseCommand(text string) (c command, ok bool) {
	head, body, _ := strings.Cut(strings.TrimPrefix(text, network.SurveyPrefix), "\n")
	verb, number, _ := strings.Cut(head, " ")
	id, err := strconv.ParseUint(number, 10, 64)
	return command{verb, id, body}, err == nil
}

// pieces returns the commands that carry an encoded report.
func pieces(id uint64, body string) (out []string) {
	for len(body) > pieceBytes {
		n := len(clip.Bytes(body, pieceBytes))
		out, body = append(out, command{part, id, body[:n]}.String()), body[n:]
	}
	return append(out, command{report, id, body}.String())
}

// values returns an upper bound of the number of list elements and fields in a JSON text.
func values(text string) int { return strings.Count(text, ",") + strings.Count(text, "[") }

// encode returns the text of a report, or of a refusal if the report exceeds the limits.
func encode(r *Report) string {
	data, err := json.Marshal(r)
	text := string(data)
	if err != nil || len(text) > maxReportBytes || values(text) > maxReportValues {
		return encode(&Report{Broker: Broker{r.ID[:min(len(r.ID), maxNameBytes)],
			r.Name[:min(len(r.Name), maxNameBytes)]}, Refused: "its report is too large"})
	}
	return text
}

// maxNameBytes limits the id and the name of a broker in a report.
const maxNameBytes = 1000

// decode returns the report of a peer, or nil if it is invalid.
func decode(text string) *Report {
	r := new(Report)
	if values(text) > maxReportValues || json.Unmarshal([]byte(text), r) != nil || r.ID == "" ||
		len(r.ID) > maxNameBytes || len(r.Name) > maxNameBytes {
		return nil
	}
	return r
}
