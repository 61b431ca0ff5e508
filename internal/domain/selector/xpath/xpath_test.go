package xpath

import (
	"errors"
	"strconv"
	"strings"
	"testing"
)

func outcome(expr, document string) string {
	e, err := Compile(expr)
	if errors.Is(err, ErrMalformed) {
		return "no XPath"
	} else if err != nil {
		return "refused"
	}
	d, err := Decode([]byte(document))
	if errors.Is(err, ErrMalformed) {
		return "no XML"
	} else if err != nil {
		return "unread"
	}
	is, err := e.Test(d)
	if err != nil {
		return "stopped"
	}
	return strconv.FormatBool(is)
}

const sample = `<r n="2"><a><b>1</b><b>2</b></a><a><b>3</b></a><c>1</c><div>4</div></r>`

var meanings = []struct{ expr, document, want string }{
	{`/r/a/b = 3`, sample, "true"},
	{`/r/b`, sample, "false"},
	{`. = "12314"`, sample, "true"},
	{`r/div div 2*r/@n = count(*/*)`, sample, "true"},
	{`child::r/attribute::n`, sample, "true"},
	{`/r[a/b[1] = c]`, sample, "true"},
	{`/r[count(a/b[9]) + 1 = c]`, sample, "true"},
	{`/r[concat(a/b[2], c) = "21"]`, sample, "true"},
	{`//a[following::c = b]`, sample, "true"},
	{`r/a[2] * 2 = 6`, sample, "true"},
	{`//a[(b)[1] = 3]`, sample, "true"},
	{`count(//a[(b)[1]]) = 2`, sample, "true"},
	{`count(//*[.//a//b]) = 1`, sample, "true"},
	{`//c//c`, sample, "false"},
	{`//a//a`, `<r><a/></r>`, "false"},
	{`//b[. = 1][1] and count(//b[1]) = 2`, sample, "true"},
	{`/r/b`, `<r><a xmlns="u"/><b/></r>`, "true"},
	{`/r/a`, `<r><a xmlns="u"/><b/></r>`, "false"},
	{`/é`, "\xff\xfe<\x00\xe9\x00/\x00>\x00", "true"},
	{`/é`, "\xfe\xff\x00<\x00\xe9\x00/\x00>", "true"},
	{`/é`, "<?xml version='1.0' encoding='iso-8859-1'?><\xe9/>", "true"},
	{`/я`, "<?xml version='1.0' encoding='KOI8-R'?><\xd1/>", "true"},
	{`/a`, "<?xml version='1.0' encoding='unknown'?><a>\xd1</a>", "unread"},
	{`/a`, `<!DOCTYPE a SYSTEM "a.dtd"><a/>`, "no XML"},
	{`/a`, `<a>&e;</a>`, "no XML"},
	{`/a`, `</a>`, "no XML"},
	{`a) or (1`, sample, "no XPath"},
	{`r/(a,c)`, sample, "no XPath"},
	{`replace(., "", .)`, sample, "no XPath"},
	{`1 replace(., "", .)`, sample, "no XPath"},
	{`//namespace::*`, sample, "refused"},
	{`//processing-instruction()`, sample, "refused"},
}

func TestExpressionsMeanWhatXPathSays(t *testing.T) {
	for _, c := range meanings {
		if got := outcome(c.expr, c.document); got != c.want {
			t.Errorf("%s of %q: got %s, want %s", c.expr, c.document, got, c.want)
		}
	}
}

func TestWorkIsBounded(t *testing.T) {
	times := strings.Repeat
	many := func(s string, n int) string { return "<r>" + times(s, n) + "</r>" }
	wide, long := many("<a>1</a>", 30_000), many("é", 400_000)
	for _, c := range []struct{ name, expr, document, want string }{
		{"a search of many nodes", `//a[. = 2]`, wide, "false"},
		{"a search of a long text", `contains(., "x")`, long, "false"},
		{"a search by functions", `//a[substring(normalize-space(), 1, 2) > 50]`,
			many("<a>12 kg</a>", 1000), "false"},
		{"nodes", `/r`, many("<a/>", maxNodes), "unread"},
		{"depth", `/r`, times("<a>", maxDepth+1), "unread"},
		{"name", `/r`, "<" + times("a", maxNameBytes+1) + "/>", "unread"},
		{"length", times("a", maxExprBytes+1), sample, "refused"},
		{"nesting", times("(", maxNesting+1), sample, "refused"},
		{"positions", "a" + times("[last()]", maxPositions+1), sample, "refused"},
		{"searches in searches", `//a[//a[//a[//b]]]`, wide, "stopped"},
		{"pairs", `//a != //a`, wide, "stopped"},
		{"sorting", `//a | //a`, wide, "stopped"},
		{"long paths", "//a[b" + times("/b", 900) + "]", wide, "stopped"},
		{"constants", "//a[" + times("1=", 900) + "0]", wide, "stopped"},
		{"copies", "//a[not(b" + times("/b", 99) + times("[last()]", 8) + ")]", wide, "stopped"},
		{"concat", "concat(." + times(",.", 1000) + ")", long, "stopped"},
		{"translate", `//a[translate("x",/,/) = 1]`, many("<a>é漢</a>", 9000), "stopped"},
		{"literals", `//a[translate(.,"` + times("é", 1900) + `",.) = 2]`, wide, "stopped"},
		{"hard numbers", `//a < //a`, many("<a>5e-324</a>", 9000), "stopped"},
		{"made numbers", `//a < concat("5e", "-324")`, wide, "stopped"},
		{"long numbers", `//a > string(/)`, wide, "stopped"},
		{"hard literals", `//a[` + times(`"5e-324"<`, 400) + `0]`, wide, "stopped"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := outcome(c.expr, c.document); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func FuzzAnswerAndStepsAreAlwaysTheSame(f *testing.F) {
	for _, c := range meanings {
		f.Add(c.expr, []byte(c.document))
	}
	f.Fuzz(func(t *testing.T, expr string, document []byte) {
		e, bad := Compile(expr)
		d, err := Decode(document)
		if bad != nil || err != nil {
			return
		}
		again := *d
		first, _ := e.Test(d)
		if second, _ := e.Test(&again); first != second || d.steps != again.steps {
			t.Errorf("%t in %d steps, then %t in %d", first, d.steps, second, again.steps)
		}
	})
}
