package archtest

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// mayMatchErrors lists the files that may search the message of an error, by the start of their
// path. They examine the errors of libraries that have no value for the case, unless noted.
var mayMatchErrors = []string{
	"internal/base/advice/", "internal/base/terminal/", // they cut off a value, whatever its wording
	"internal/cli/parse_errors.go",       // kong
	"internal/manage/control/remote.go",  // net/http, crypto/tls
	"internal/netio/tlsconfig/",          // crypto/tls, crypto/x509, the reader of JKS
	"internal/store/disk/",               // Pebble
	"internal/store/postgres/errors.go",  // pgx
	"internal/sim/xa.go",                 // XA's error code, which OpenWire carries as text
	"internal/store/storetest/", "test/", // tests
}

// textSearch matches the names of the functions of strings and regexp that search or cut a text.
var textSearch = regexp.MustCompile(
	`^strings\.(Contains|Cut|Has|(Last)?Index|Split|Trim(Pre|Suf))|\.(MatchString|Find(All)?String)`)

// checkErrorText forbids searching the message of an error, because rewording the message would
// then change the behaviour. It sees only a call of Error that is itself an argument of the search.
func (c *checker) checkErrorText(f *file) {
	if f.test || slices.ContainsFunc(mayMatchErrors,
		func(start string) bool { return strings.HasPrefix(f.path, start) }) {
		return
	}
	ast.Inspect(f.ast, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && slices.ContainsFunc(call.Args, callsError) &&
			textSearch.MatchString(types.ExprString(call.Fun)) {
			c.found(call.Pos(), "a search in the text of an error; use errors.Is, a kind or package advice")
		}
		return true
	})
}

func callsError(e ast.Expr) bool {
	for n := range ast.Preorder(e) {
		if call, ok := n.(*ast.CallExpr); ok && strings.HasSuffix(types.ExprString(call), ".Error()") {
			return true
		}
	}
	return false
}
