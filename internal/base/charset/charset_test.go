package charset

import (
	"strings"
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
		{"\xff\xfe\xfd\xffa\x00", UTF8, "\ufffda"},
		{"\xff\xfd\x00a", "UTF-16", "\ufffda"},
		{"\xfd\xff", "UTF-16LE", "\ufffd"},
		{"\x84\x31\xa4\x37", "GB18030", "\ufffd"},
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
		"\xff\xfea": UTF8, "\xd8\x34\x00\x20": "UTF-16BE", "\xff\xfd\xd8\x34": "UTF-16",
		"a\xc1": "ISO-2022-KR",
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

// The bytes are those of Java's String.getBytes.
func TestJavasNamesOfCharsetsAreKnown(t *testing.T) {
	for _, c := range []struct{ names, data, want string }{
		{"GB2312 GBK MS936 GB18030", "\xd6\xd0", "中"},
		{"windows-31j MS932 SJIS Shift_JIS", "\x93\xfa", "日"},
		{"EUC_JP EUC-JP", "\xc6\xfc", "日"},
		{"Big5 Big5-HKSCS", "\xa4\xa4", "中"},
		{"EUC_KR MS949 x-windows-949", "\xc7\xd1", "한"},
		{"TIS-620 x-windows-874 MS874", "\xa1", "ก"},
		{"Cp1250 windows-1250", "\x9a", "š"},
		{"ISO8859_2 ISO-8859-2", "\xb9", "š"},
		{"Cp1251", "\xe0", "а"},
		{"KOI8_R", "\xc1", "а"},
		{"ISO8859_15", "\xa4", "€"},
		{"Cp850 IBM437", "\x84", "ä"},
		{"8859_1 latin1", "\x80", "\u0080"},
	} {
		for name := range strings.FieldsSeq(c.names) {
			if got := Decode([]byte(c.data), name); got != c.want {
				t.Errorf("%q in %s is %q, want %q", c.data, name, got, c.want)
			}
		}
	}
}

func TestAnUndeclaredTextIsTheSameInUTF8AndInJavasEncoding(t *testing.T) {
	long := strings.Repeat("x", 2000)
	for _, want := range []string{"", "plain", "Grüße2",
		"é", "café", "éé", // the last character decides
		long + "é", long + "é" + long, strings.Repeat("é", 1000), "x" + strings.Repeat("éx", 1000),
		"a\u0080\u009f", "ÿþa", `<meta charset="koi8-r">é`, `<meta charset="utf-8">é`,
	} {
		for _, raw := range []string{want, ToLatin1(want)} {
			if got := Undeclared(raw); got != want {
				t.Errorf("%.40q (%d bytes) is read as %.40q", raw, len(raw), got)
			}
		}
	}
	for _, want := range []string{"5€", "😀", "xx" + strings.Repeat("😀", 300), "日本"} {
		if got := Undeclared(want); got != want {
			t.Errorf("%.40q is read as %.40q", want, got)
		}
	}
}
