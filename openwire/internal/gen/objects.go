package gen

import (
	"maps"
	"slices"
	"strings"
)

// manyTypes are the field types that can have several type bytes. Their nested functions are
// written by hand.
var manyTypes = []string{"Any", "TransactionId", "Destination", "Message"}

// shared are the small immutable structures that the decoder interns.
var shared = []string{"BrokerId", "ConnectionId", "SessionId", "ConsumerId", "ProducerId",
	"LocalTransactionId", "Destination"}

// direct are the structures that are decoded without a call through an interface, because a
// connection may carry one for each message.
var direct = []string{"MessageDispatch", "MessagePull", "ProducerAck", "Response",
	"TransactionInfo", "XATransactionId"}

// writeObjects writes the functions for fields that hold structures, nested or cached.
func writeObjects(p *printer, all []structure, _ Spec) {
	nested, cached := map[string]bool{}, map[string]bool{}
	for _, s := range all {
		for _, f := range s.fields {
			name := element(f.ObjectType)
			switch {
			case f.Wire == "object" && f.Cached:
				cached[name], nested[name] = true, true
			case f.Wire == "object", f.Wire == "objectArray":
				nested[name] = true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(nested)) {
		if !slices.Contains(manyTypes, name) {
			writeNested(p, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(cached)) {
		writeCached(p, name)
	}
	writeBodies(p, all, nested)
}

// encoderOf returns the suffix of the Encoder's nested and cached functions for a field type. Only
// the types that occur in each message or ack are frequent enough for functions of their own.
func encoderOf(name string) string {
	switch name {
	case "Message", "MessageId", "Destination", "ProducerId", "ConsumerId", "ConnectionId":
		return name
	}
	return "Any"
}

func writeNested(p *printer, name string) {
	if encoderOf(name) == name || name == "BrokerId" { // for arrayBrokerId
		p.f(`func (e *Encoder) nested%[1]s(x *%[1]s) {
	if x == nil {
		e.flag(false)
		return
	}
	if e.open(%[2]s) {
		x.encode(e)
		e.depth--
	}
}

`, name, typeConst(name))
	}
	p.f(`func (d *Decoder) nested%[1]s() *%[1]s {
	if !d.open(%[2]s) {
		return nil
	}
	x := d.body%[1]s()
	d.depth--
	return x
}

`, name, typeConst(name))
}

func writeCached(p *printer, name string) {
	goType := objectType(name)
	if name == "Any" {
		goType = "DataStructure"
	} else {
		p.f("func (d *Decoder) cached%s() %s {\n", name, goType)
		p.f("\tif !d.cache {\n\t\treturn d.nested%s()\n\t}\n", name)
		p.f("\tx := d.cachedAny()\n\tv, ok := x.(%s)\n", goType)
		p.f("\tif !ok && x != nil {\n\t\td.wrongKind(x.TypeID(), %q)\n\t}\n\treturn v\n}\n\n", name)
	}
	if encoderOf(name) != name {
		return
	}
	p.f("func (e *Encoder) cached%s(x %s) {\n", name, goType)
	p.f("\tif !e.cache {\n\t\te.nested%s(x)\n\t\treturn\n\t}\n", name)
	if strings.HasPrefix(goType, "*") {
		p.f("\tvar key cacheKey\n\tif x != nil {\n\t\tkey = x.cacheKey()\n\t}\n")
	} else {
		p.f("\tkey := e.keyOf(x)\n")
	}
	p.f("\tif at, known := e.reference(&key); !known {\n")
	p.f("\t\te.nested%s(x)\n\t\te.store(&key, at)\n\t}\n}\n\n", name)
}

// writeBodies writes the switch that decodes any structure after its type byte, and a function for
// each structure that needs its own. nested has the structures that are the type of a field.
func writeBodies(p *printer, all []structure, nested map[string]bool) {
	hasBody := func(s structure) bool {
		return s.aware || nested[s.name] || slices.Contains(shared, s.name) ||
			slices.Contains(direct, s.name)
	}
	for _, s := range all {
		switch {
		case s.name == "Message" || s.name == "MessageId":
			// Written by hand, to reuse the caller's memory and to read the marshal-aware bit.
		case s.name == "Destination":
			p.f("func (d *Decoder) bodyDestination(t byte) *Destination {\n")
			p.f("\tx := Destination{Type: t}\n\tx.decode(d)\n\treturn d.known.destination.share(&x)\n}\n\n")
		case slices.Contains(shared, s.name):
			p.f("func (d *Decoder) body%[1]s() *%[1]s {\n\tvar x %[1]s\n", s.name)
			pool := strings.ToLower(s.name[:1]) + s.name[1:]
			p.f("\tx.decode(d)\n\treturn d.known.%s.share(&x)\n}\n\n", pool)
		case hasBody(s):
			p.f("func (d *Decoder) body%[1]s() *%[1]s {\n\tx := new(%[1]s)\n", s.name)
			if s.aware {
				p.f("\touter := d.enter(%s)\n\tx.decode(d)\n\td.leave(outer)\n", typeConst(s.name))
			} else {
				p.f("\tx.decode(d)\n")
			}
			p.f("\treturn x\n}\n\n")
		}
	}
	p.f("// structure decodes a structure of type t. It returns nil for an unknown type.\n")
	p.f("func (d *Decoder) structure(t byte) structure {\n\tvar x structure\n\tswitch t {\n")
	for _, s := range all {
		switch {
		case s.name == "Message" || s.name == "Destination":
		case hasBody(s):
			p.f("\tcase %s:\n\t\treturn d.body%s()\n", typeConst(s.name), s.name)
		default:
			p.f("\tcase %s:\n\t\tx = new(%s)\n", typeConst(s.name), s.name)
		}
	}
	p.f("\tcase TypeQueue, TypeTopic, TypeTempQueue, TypeTempTopic:\n")
	p.f("\t\treturn d.bodyDestination(t)\n\tdefault:\n")
	p.f("\t\tif isMessage(t) {\n\t\t\treturn d.bodyMessage(t)\n\t\t}\n\t\treturn nil\n\t}\n")
	p.f("\tx.decode(d)\n\treturn x\n}\n\n")
	p.f("// known interns the structures that the connection has used recently.\n")
	p.f("type known struct {\n")
	for _, name := range shared {
		p.f("\t%s recent[%s]\n", strings.ToLower(name[:1])+name[1:], name)
	}
	p.f("}\n")
}
