package export

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

func lineOf(t *testing.T, m *client.Message) string {
	t.Helper()
	var out strings.Builder
	must.OK(t, WriteReadable(&out, m))
	return out.String()
}

func TestAnExportIsReadInEveryLayoutOfJSON(t *testing.T) {
	first, second := lineOf(t, client.NewText("one")), lineOf(t, client.NewText("two"))
	array := "[" + first + "," + second + "]"
	indented := func(text string) string {
		var out bytes.Buffer
		must.OK(t, json.Indent(&out, []byte(text), "", "  "))
		return out.String()
	}
	for name, file := range map[string]string{
		"byte order mark": "\ufeff" + first + second,
		"CRLF":            strings.ReplaceAll(first+"\n"+second, "\n", "\r\n"),
		"jq .":            indented(first) + indented(second),
		"array":           array,
		"jq -s .":         "\ufeff" + indented(array),
		"arrays":          "[]" + "[" + first + "]\n[" + second + "]",
	} {
		messages, err := Parse("file", []byte(file))
		if err != nil || string(exportOf(t, messages)) != first+second {
			t.Errorf("%s: %d messages, %v", name, len(messages), err)
		}
	}
}

func TestABareNumberOrBooleanHasTheGivenTypeOrItsOwn(t *testing.T) {
	messages := must.Get(Parse("file", []byte(`{"headers":{"JMSXGroupSeq":3},
		"propertyTypes":{"a":"short","s":"string"},
		"properties":{"a":0,"b":2147483647,"c":2147483648,"d":1.5,"e":true,"f":"7","s":7}}`)))(t)
	m := messages[0].Message
	got := fmt.Sprint(m.GroupSequence)
	for _, p := range must.Get(m.Properties())(t) {
		got += fmt.Sprintf(" %T:%[1]v", p.Value)
	}
	want := "3 int16:0 int32:2147483647 int64:2147483648 float64:1.5 bool:true string:7 string:7"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAnEditThatWouldBeIgnoredIsRefused(t *testing.T) {
	withList := client.NewEmpty()
	must.OK(t, withList.SetProperty("to", primitive.List{"Lyom"}))
	for want, m := range map[string]*client.Message{
		`"body" was edited`: must.Get(client.NewMap(primitive.Map{{Key: "city", Value: "Lyom"}}))(t),
		`a map or stream`:   must.Get(client.NewStream(primitive.List{"Lyom", 1.5}))(t),

		`"text" and "bytes" differ`: client.NewBytes([]byte("Lyom")),
		`property to was edited`:    withList,
	} {
		line := lineOf(t, m)
		must.Get(Parse("file", []byte(line)))(t)
		_, err := Parse("file", []byte("\n"+strings.ReplaceAll(line, "Lyom", "Lyon")))
		if err == nil || !strings.HasPrefix(err.Error(), "file:2: ") ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestABadFileIsRefusedWithItsCause(t *testing.T) {
	const good = `{"headers":{}}` + "\n"
	for file, want := range map[string]string{
		good + `{"headers":{}`:                 "2: not valid JSON: the file ends within",
		"[" + good:                             "2: the file ends before the ]",
		"[" + good + ",]":                      "2: not valid JSON: a comma stands before",
		"[" + good + good + "]":                "2: not valid JSON: commas belong",
		good + "," + good:                      "2: not valid JSON: commas belong",
		"[7]":                                  "1: not a line of hopwire browse --json: a message",
		`{"headers":{},"text":{"id":7}}`:       `1: "text" must be a string in quotes`,
		`{"headers":[]}`:                       `1: "headers" cannot have a JSON array`,
		`{"headers":{},"bytes":"a b"}`:         `1: "bytes", "encodedBody" and`,
		`{"headers":{},"properties":{"a":[]}}`: "1: property a: the value must be a string",
		`{"headers":{},"text":"a","body":"b"}`: `1: a body of type "text" has no "body"`,

		`{"headers":{},"text":"b","encodedBody":"AAAAAWE="}`: `1: "text" and "encodedBody" differ`,

		good + "{\n" + `"headers":{},` + "\n}": "2: not valid JSON: invalid character '}' looking for" +
			" beginning of object key string, on line 4",
	} {
		if _, err := Parse("file", []byte(file)); err == nil ||
			!strings.HasPrefix(err.Error(), "file:"+want) {
			t.Errorf("%s: %v, want %s", file, err, want)
		}
	}
}

// The last release sends each of these lines, so none may be refused.
func TestEntriesOfTheHeadersAreAppliedAndNeverRefused(t *testing.T) {
	for entries, want := range map[string]string{
		`"JMSCorrelationId":"c1","customer":"ann","n":2,"JMSMessageID":"ID:1"}`: "c1" +
			" customer=string:ann n=int32:2",
		`"JMSCorrelationID":"1","jmscorrelationid":"1"}`: "1",
		`"JMSCorrelationID":"1","JMSCORRELATIONID":"2"}`: "1 JMSCORRELATIONID=string:2",
		`"JMSCorrelationId":"1","jmscorrelationid":"2"}`: "1 jmscorrelationid=string:2",
		`"jmspriority":"high"}`:                          " jmspriority=string:high",
		`"n":99999999999999999999}`:                      " n=string:99999999999999999999",
		`"n":"two"},"propertyTypes":{"n":"int"}`:         " n=string:two",
		`"a":"1"},"properties":{"a":"2"}`:                " a=string:2",
	} {
		line := `{"text":"1","headers":{` + entries + `}`
		m := must.Get(Parse("file", []byte(line)))(t)[0].Message
		got := m.CorrelationID
		for _, p := range must.Get(m.Properties())(t) {
			got += fmt.Sprintf(" %s=%T:%[2]v", p.Key, p.Value)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
