package selector

import (
	"errors"
	"fmt"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector/xpath"
)

// Body is an optional extension of Fields that gives XPATH access to the message body. Each method
// returns an empty result for another kind of message, and fails if the body exceeds limitBytes
// before or after decompression.
type Body interface {
	Text(limitBytes int) (string, error)
	Bytes(limitBytes int) ([]byte, error)
}

// withDocument is a message during one evaluation of a selector with XPATH. All clauses share its
// parsed document, and therefore one step budget.
type withDocument struct {
	Fields
	doc *xpath.Document // parsed on first use
	err error
}

func document(m Fields) (*xpath.Document, error) {
	b, ok := m.(Body)
	if !ok {
		return nil, xpath.ErrMalformed
	}
	text, err := b.Text(xpath.MaxDocumentBytes)
	if err != nil {
		return nil, err
	}
	if text != "" {
		return xpath.Read(text)
	}
	raw, err := b.Bytes(xpath.MaxDocumentBytes)
	if err != nil {
		return nil, err
	}
	return xpath.Decode(raw)
}

// xpathRoot wraps the root of a selector with XPATH, so that other selectors pay nothing for the
// feature.
type xpathRoot struct{ node }

func (n *xpathRoot) eval(m Fields) (operand, error) {
	return n.node.eval(&withDocument{Fields: m})
}

// xpathTest is False for a body that is not XML. If a limit is exceeded it fails instead, so that
// NOT does not select the message.
type xpathTest struct {
	condition
	expr *xpath.Expr
}

func (n *xpathTest) eval(m Fields) (operand, error) {
	o, _ := m.(*withDocument)
	if o.doc == nil && o.err == nil {
		o.doc, o.err = document(o.Fields)
	}
	if errors.Is(o.err, xpath.ErrMalformed) {
		return message.Bool(false), nil
	}
	if o.err != nil {
		return operand{}, fmt.Errorf("XPATH: %w", o.err)
	}
	is, err := n.expr.Test(o.doc)
	if err != nil {
		return operand{}, fmt.Errorf("XPATH: %w", err)
	}
	return message.Bool(is), nil
}
