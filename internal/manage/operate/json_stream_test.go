package operate

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

func TestAPageThatIsWrittenInPiecesIsTheSameJSON(t *testing.T) {
	long := strings.Repeat("<a>\"€\x01😀\\", textPiece/4)
	for _, bodies := range [][]Body{
		nil,
		{{Type: "none"}},
		{{Text: long, Truncated: true, Length: 7}, {Text: strings.Repeat("\x80", 3*textPiece)}},
		{{Bytes: []byte(long), Error: "x"}, {Entries: []Property{{"a", "string", long}, {}}}},
	} {
		page := &MessagePage{Total: 9, More: true}
		for _, body := range bodies {
			page.Items = append(page.Items, Message{ID: "m", Body: body,
				Properties: []Property{{"p", "int", "1"}}})
		}
		var pieces bytes.Buffer
		j := NewJSONWriter(&pieces)
		page.WriteJSON(j)
		whole, err := json.Marshal(page)
		var got, want any
		if err != nil || j.Flush() != nil || json.Unmarshal(pieces.Bytes(), &got) != nil ||
			json.Unmarshal(whole, &want) != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %.300s\nwant %.300s", &pieces, whole)
		}
	}
}
