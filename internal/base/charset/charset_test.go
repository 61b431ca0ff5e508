package charset

import (
	"testing"
	"unicode/utf8"
)

func TestAFileIsReadInItsEncodingOrByItsByteOrderMark(t *testing.T) {
	for _, c := range []struct{ data, name, want string }{
		{"ä€\ufffd", UTF8, "ä€\ufffd"},
		{"\ufeffä€", "utf_8", "ä€"},
		{"\xff\xfe\xe4\x00\xac\x20", UTF8, "ä€"},
		{"\xfe\xff\x00\xe4\x20\xac", Latin1, "ä€"},
		{"\xe4\x80", "ISO8859_1", "ä\u0080"},
		{"\ufeffä", Latin1, "Ã¤"},
		{"\xe4\x80\x9f", "Cp1252", "ä€Ÿ"},
		{"\x93\xfa\x96\x7b\\", "Shift_JIS", "日本\\"},
		{"\x00\xe4", "UTF-16", "ä"},
		{"\xe4\x00", "utf-16le", "ä"},
		{"plain", "no such encoding", "plain"},
	} {
		if got := File([]byte(c.data), c.name); got != c.want {
			t.Errorf("%q in %s is %q, want %q", c.data, c.name, got, c.want)
		}
	}
}

func TestBytesThatMeanNothingAreNeverGuessedOrReplaced(t *testing.T) {
	for data, name := range map[string]string{
		"\xe4": UTF8, "\x81": "windows-1252", "\x93": "Shift_JIS", "ä": "no such encoding",
		"\xff\xfea": UTF8, "\xd8\x34\x00\x20": "UTF-16BE",
	} {
		if got := File([]byte(data), name); utf8.ValidString(got) {
			t.Errorf("%q in %s is %q", data, name, got)
		}
	}
}

func TestAnXMLDocumentIsUTF8UnlessItDeclaresAnotherEncoding(t *testing.T) {
	for data, want := range map[string]string{
		`<a encoding="koi8-r"/>`:                           UTF8,
		`<?xml version="1.0"?><a encoding="koi8-r"/>`:      UTF8,
		"<?xml version='1.0'\n encoding = 'koi8-r'?>":      "koi8-r",
		"\ufeff<?xml version='1.0' encoding='iso8859-1'?>": Latin1,
		"<\x00?\x00x\x00":                                  "UTF-16LE",
	} {
		if got := OfXML([]byte(data)); got != want {
			t.Errorf("%q declares %s, want %s", data, got, want)
		}
	}
}
