package mbean

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
)

const (
	// defaultBrowse is ActiveMQ's default of maxBrowsePageSize.
	defaultBrowse = 400
	// previewBytes is how much of a bytes message's body is shown, as in ActiveMQ.
	previewBytes = 255
)

var queueOperations = slices.Concat(
	action(purge, "purge()", "purge(max long)"),
	op(onOne(operate.Delete), "removeMessage(messageId)"),
	op(onOne(operate.Move), "moveMessageTo(messageId, destinationName)"),
	op(onOne(operate.Copy), "copyMessageTo(messageId, destinationName)"),
	op(onOne(operate.Retry), "retryMessage(messageId)"),
	op(onMatching(operate.Delete), "removeMatchingMessages(selector)",
		"removeMatchingMessages(selector, max int)"),
	op(onMatching(operate.Move), "moveMatchingMessagesTo(selector, destinationName)",
		"moveMatchingMessagesTo(selector, destinationName, max int)"),
	op(onMatching(operate.Copy), "copyMatchingMessagesTo(selector, destinationName)",
		"copyMatchingMessagesTo(selector, destinationName, max int)"),
	op(onMatching(operate.Retry), "retryMessages()"),
	action(func(d destination, _ arguments) error { return d.v.ops.Pause(d.v.ctx, d.Name, true) },
		"pause()"),
	action(func(d destination, _ arguments) error { return d.v.ops.Pause(d.v.ctx, d.Name, false) },
		"resume()"),
)

func (d destination) apply(action operate.Action, a arguments, ids []string,
) (operate.Applied, error) {
	applied, err := d.v.ops.Apply(d.v.ctx, operate.MessageRequest{Action: action, Queue: d.Name,
		To: a.text("destinationName"), Selector: a.text("selector"), IDs: ids,
		Limit: max(0, a.number("max")), IncludeDelivered: true}, nil)
	if err != nil {
		return operate.Applied{}, err
	}
	return *applied, nil
}

// purge returns no count, so it fails if it could remove none of the queue's messages.
func purge(d destination, a arguments) error {
	if _, hasLimit := a["max"]; hasLimit && a.number("max") <= 0 { // for the model, 0 means all
		return nil
	}
	r, err := d.apply(operate.Delete, a, nil)
	forwarded := r.InFlight + r.InDoubt
	if err != nil || r.Done > 0 || r.Transacted+forwarded == 0 {
		return err
	}
	return message.Errorf(message.IllegalState, "no message of %s was removed: %d in transactions,"+
		" %d on the way to another broker; hopwire explain %s names their holders", d.Name,
		r.Transacted, forwarded, d.PhysicalName)
}

func onOne(action operate.Action) func(destination, arguments) (bool, error) {
	return func(d destination, a arguments) (bool, error) {
		a["max"] = int64(1) // as in ActiveMQ; the scan then ends at the message
		applied, err := d.apply(action, a, []string{a.text("messageId")})
		return applied.Done > 0, ignoreNotFound(err)
	}
}

func onMatching(action operate.Action) func(destination, arguments) (int, error) {
	return func(d destination, a arguments) (int, error) {
		applied, err := d.apply(action, a, nil)
		return int(applied.Done), err
	}
}

var browseOperations = slices.Concat(
	op(browse, "browse()", "browse(selector)"),
	op(func(d destination, a arguments) (Table, error) {
		messages, err := d.read(a.text("selector"), "")
		out := Table{Type: "MessageList", Columns: describeMessage(&operate.Message{}),
			Index: []string{"JMSMessageID"}}
		for i := range messages {
			out.Rows = append(out.Rows, describeMessage(&messages[i]).Items)
		}
		return out, err
	}, "browseAsTable()", "browseAsTable(selector)"),
	op(func(d destination, a arguments) (*Composite, error) {
		if a.text("messageId") == "" {
			return nil, BadRequest("the message id is empty")
		}
		messages, err := d.read("", a.text("messageId"))
		if len(messages) == 0 {
			return nil, ignoreNotFound(err)
		}
		return describeMessage(&messages[0]), nil
	}, "getMessage(messageId)"),
)

func browseLimit(d destination) int {
	return min(cmp.Or(d.Policy.MaxBrowsePageSize, defaultBrowse), operate.MaxBrowse)
}

func (d destination) read(selector, id string) ([]operate.Message, error) {
	page, err := d.v.ops.Browse(d.v.ctx, operate.BrowseRequest{Queue: d.Name, Selector: selector,
		ID: id, Limit: browseLimit(d), BodyBytes: operate.MaxBrowseBytes})
	if err != nil {
		return nil, err
	}
	d.v.Spend(len(page.Items) * valuesPerMessage)
	return page.Items, nil
}

func browse(d destination, a arguments) ([]*Composite, error) {
	messages, err := d.read(a.text("selector"), "")
	out := make([]*Composite, len(messages))
	for i := range messages {
		out[i] = describeMessage(&messages[i])
	}
	return out, err
}

// valuesPerMessage is about how many keys describeMessage returns.
const valuesPerMessage = 25

// describeMessage returns a message with the keys of ActiveMQ's CompositeData.
func describeMessage(m *operate.Message) *Composite {
	mode := "NON-PERSISTENT"
	if m.Persistent {
		mode = "PERSISTENT"
	}
	path := "null"
	if len(m.Route) > 0 {
		ids := make([]string, len(m.Route))
		for i, step := range m.Route {
			ids[i] = step.ID
		}
		path = "[" + strings.Join(ids, ", ") + "]"
	}
	out := object{"JMSMessageID": m.ID, "JMSDestination": m.Destination, "JMSDeliveryMode": mode,
		"JMSCorrelationID": Nullable(m.CorrelationID), "JMSReplyTo": Nullable(m.ReplyTo),
		"JMSType": Nullable(m.Type), "JMSExpiration": m.ExpirationMs, "JMSPriority": m.Priority,
		"JMSRedelivered": m.Redeliveries > 0,
		"JMSTimestamp":   time.UnixMilli(m.TimestampMs),
		"JMSXGroupID":    Nullable(m.GroupID), "JMSXGroupSeq": m.GroupSequence,
		"JMSXUserID": Nullable(m.UserID), "BrokerPath": path,
		"OriginalDestination": Nullable(m.OriginalDestination), "PropertiesText": mapText(m.Properties)}
	for javaType := range strings.FieldsSeq("String Boolean Byte Short Int Long Float Double") {
		out[javaType+"Properties"] = propertyTable(m.Properties, javaType)
	}
	switch b := &m.Body; b.Type {
	case "text":
		out["Text"] = b.Text
	case "bytes":
		out["BodyLength"] = int64(len(b.Bytes))
		out["BodyPreview"] = b.Bytes[:min(len(b.Bytes), previewBytes)]
	case "map":
		out["ContentMap"] = mapText(b.Entries)
	}
	return &Composite{"org.apache.activemq.command.ActiveMQ" + messageClasses[m.Body.Type] + "Message",
		out}
}

// messageClasses has the part of the name of a message's Java class that depends on its body.
var messageClasses = map[string]string{"text": "Text", "bytes": "Bytes", "map": "Map",
	"stream": "Stream", "object": "Object", "blob": "Blob"}

// propertyTable returns the properties of one type, such as String or Int.
func propertyTable(properties []operate.Property, javaType string) Table {
	kind, box := strings.ToLower(javaType), strings.Replace(javaType, "Int", "Integer", 1)
	name := "java.util.Map<java.lang.String, java.lang." + box + ">"
	example, _ := message.ParseScalar(kind, "0") // every type has a 0
	t := Table{Type: name, Columns: &Composite{name, object{"key": "", "value": example}},
		Index: []string{"key"}}
	for _, p := range properties {
		if p.Type != kind {
			continue
		}
		value, err := p.Parse()
		if err != nil {
			value = p.Value
		}
		t.Rows = append(t.Rows, object{"key": p.Name, "value": value})
	}
	return t
}

// mapText formats entries like a Java map.
func mapText(entries []operate.Property) string {
	parts := make([]string, len(entries))
	for i, p := range entries {
		parts[i] = p.Name + "=" + p.Value
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// sendOperations are the operations that queues and topics have in common.
var sendOperations = slices.Concat(
	op(func(d destination, a arguments) (string, error) {
		return d.send(a.table("headers"), a.text("body"), a.text("user"), a.text("password"))
	}, "sendTextMessage(body)", "sendTextMessage(headers map, body)",
		"sendTextMessage(body, user, password)", "sendTextMessage(headers map, body, user, password)"),
	op(func(d destination, a arguments) (string, error) {
		headers := Headers{}
		for pair := range strings.SplitSeq(a.text("properties"), cmp.Or(a.text("delimiter"), ",")) {
			if name, value, ok := strings.Cut(pair, "="); ok {
				headers[name] = operate.Property{Name: name, Type: "string", Value: value}
			}
		}
		take := func(name string) string {
			defer delete(headers, name)
			return headers[name].Value
		}
		return d.send(headers, take("body"), take("username"), take("password"))
	}, "sendTextMessageWithProperties(properties)",
		"sendTextMessageWithProperties(properties, delimiter)"),
	action(func(d destination, _ arguments) error { return d.v.ops.ResetStatistics(d.v.ctx, d.Name) },
		"resetStatistics()"),
)

// send sends a text message. As in ActiveMQ, it is not persistent and has priority 0 unless its
// headers say otherwise.
func (d destination) send(headers Headers, body, user, password string) (string, error) {
	r := operate.SendRequest{Destination: d.Name, Text: body, User: user, Password: password,
		NonPersistent: true, Priority: new(0)}
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if err := setHeader(&r, headers[name]); err != nil {
			return "", message.Errorf(message.IllegalState, "the header %s must be a number", name)
		}
	}
	return d.v.ops.Send(d.v.ctx, r)
}

func setHeader(r *operate.SendRequest, header operate.Property) (err error) {
	switch value := header.Value; header.Name {
	case "JMSCorrelationID":
		r.CorrelationID = value
	case "JMSType":
		r.Type = value
	case "JMSReplyTo":
		r.ReplyTo = value
	case "JMSXGroupID":
		r.GroupID = value
	case "JMSDeliveryMode":
		r.NonPersistent = !strings.EqualFold(value, "PERSISTENT") && value != "2" && value != "true"
	case "JMSPriority":
		*r.Priority, err = strconv.Atoi(value)
	case "JMSExpiration":
		var at int64
		at, err = strconv.ParseInt(value, 10, 64)
		r.TimeToLiveMs = max(0, at-time.Now().UnixMilli())
	case "timeToLive":
		r.TimeToLiveMs, err = strconv.ParseInt(value, 10, 64)
		fallthrough // ActiveMQ keeps it as a property too
	default:
		r.Properties = append(r.Properties, header)
	}
	return err
}
