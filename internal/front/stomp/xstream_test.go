package stomp

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/must"
)

func parseMap(body string) (primitive.Map, error) {
	how := jmsMapXML
	if strings.HasPrefix(body, "{") {
		how = jmsMapJSON
	}
	var m message.Message
	if err := setMap(&m, how, []byte(body)); err != nil {
		return nil, err
	}
	return primitive.ParseMap(m.Content)
}

func entryOf(value string) string { return "<entry><string>a</string>" + value + "</entry>" }

func TestEveryFormInWhichXStreamWritesAMapIsRead(t *testing.T) {
	const latin1 = `<?xml version="1.0" encoding="ISO-8859-1"?>`
	one := entryOf("<int>1</int>")
	for _, x := range []struct{ body, want string }{
		{`{"map":""}`, "[]"},
		{`{"map":[""]}`, "[]"},
		{`<empty-map/>`, "[]"},
		{`{"map":{"entry":[{"string":"a","list":{"string":["x","y"]}},{"string":["b","c"]}]}}`,
			"[{a [x y]} {b c}]"},
		{`{"map":[{"entry":{"list":[{"int":1}],"string":"a"}}]}`, "[{a [1]}]"},
		{`{"map":{"entry":{"string":["a",12345678901234567890]}}}`, "[{a 12345678901234567890}]"},
		{`{"map":{"entry":{"string":"a","null":""}}}`, "[{a <nil>}]"},
		{latin1 + "<map>" + entryOf("<string>é</string>") + "</map>", "[{a é}]"},
		{latin1 + "<map>" + entryOf("<string>\xe9</string>") + "</map>", "[{a é}]"},
		{`<?xml version='1.1'?><linked-hash-map>` + one + "</linked-hash-map>", "[{a 1}]"},
		{"<tree-map><no-comparator/>" + one + "</tree-map>", "[{a 1}]"},
		{`<properties><property name="a" value="b"/></properties>`, "[{a b}]"},
		{"<map>" + entryOf("<hashtable>"+one+"</hashtable>") + "</map>", "[{a [{a 1}]}]"},
		{"<map>" + entryOf(`<java.util.Arrays_-ArrayList><a class="string-array"><string>x</string>`+
			"</a></java.util.Arrays_-ArrayList>") + "</map>", "[{a [x]}]"},
		{"<map>" + entryOf("<list><int>1</int></list>") +
			`<entry><string>b</string><list reference="../../entry/list"/></entry></map>`,
			"[{a [1]} {b [1]}]"},
	} {
		if got, err := parseMap(x.body); err != nil || fmt.Sprint(got) != x.want {
			t.Errorf("%s: got %v, %v; want %s", x.body, got, err, x.want)
		}
	}
}

func TestANestedMapIsReadAsItWasWritten(t *testing.T) {
	want := primitive.Map{
		{Key: "list", Value: primitive.List{"x", "y", int32(1), primitive.List{true}}},
		{Key: "map", Value: primitive.Map{{Key: "bytes", Value: []byte{1}}, {Key: "null"}}},
	}
	m := &message.Message{Content: must.Get(primitive.AppendMap(nil, want))(t)}
	for _, asXML := range []bool{false, true} {
		body := string(must.Get(formatMap(m, asXML))(t))
		if got, err := parseMap(body); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v", body, got, err)
		}
	}
}

func TestAMapThatNestsOrRefersWithoutEndIsRefused(t *testing.T) {
	doubling := "<list><list/>"
	for n := 1; n < 28; n++ {
		doubling += "<list>" + strings.Repeat(fmt.Sprintf(`<list reference="../../list[%d]"/>`, n), 2) +
			"</list>"
	}
	for _, body := range []string{
		"<map>" + entryOf(`<map reference="../.."/>`) + "</map>",
		"<map>" + entryOf(`<map reference="../../../../.."/>`) + "</map>",
		"<map>" + entryOf(doubling+"</list>") + "</map>",
		"<map>" + entryOf(strings.Repeat("<list>", 100)+strings.Repeat("</list>", 100)) + "</map>",
		`{"map":` + strings.Repeat("[", 100_000),
	} {
		if _, err := parseMap(body); err == nil {
			t.Errorf("%.100s is accepted", body)
		}
	}
}
