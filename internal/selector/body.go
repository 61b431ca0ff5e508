package selector

import (
	"errors"
	"fmt"

	"hopwire/internal/selector/xpath"
)

// Body is what Fields also implements if XPATH is to see a body. Both methods give nothing for a
// message of another kind, and fail on a body of more than limitBytes, compressed or inflated.
type Body interface {
	Text(limitBytes int) (string, error)
	Bytes(limitBytes int) ([]byte, error)
}

// opened is a message during one evaluation of a selector with XPATH. Its clauses share the
// document, and so one bound on their work.
type opened struct {
	Fields
	doc *xpath.Document // doc == nil && err == nil until a clause asks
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

// opening is the root of a selector with XPATH, so that others pay nothing for it.
type opening struct{ node }

func (n *opening) eval(m Fields) (any, error) { return n.node.eval(&opened{Fields: m}) }

// xpathTest is False of what is no XML. Beyond a limit it fails, lest NOT select the message.
type xpathTest struct {
	condition
	expr *xpath.Expr
}

func (n *xpathTest) eval(m Fields) (any, error) {
	o, _ := m.(*opened)
	if o.doc == nil && o.err == nil {
		o.doc, o.err = document(o.Fields)
	}
	if errors.Is(o.err, xpath.ErrMalformed) {
		return false, nil
	}
	if o.err != nil {
		return nil, fmt.Errorf("XPATH: %w", o.err)
	}
	is, err := n.expr.Test(o.doc)
	if err != nil {
		return nil, fmt.Errorf("XPATH: %w", err)
	}
	return is, nil
}
