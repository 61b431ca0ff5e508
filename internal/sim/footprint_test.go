package sim

import (
	"reflect"
	"strings"
)

// footprint has the bytes that can be reached from a broker, by the type or the field that holds
// them. The process's heap would not do, because the ledger grows with each message.
type footprint struct {
	bytes map[string]int
	seen  map[reference]bool
}

// slowTables have a fixed size that a simulated year does not reach. "What grows with age" in the
// manual lists them, and test/ageing measures them.
var slowTables = map[string]bool{
	"audit.Digest":           true,
	"audit.Records":          true,
	"dest.temps.creators":    true,
	"groups.order.groups":    true,
	"ingress.detours.blocks": true, // one for every 256 of the audit.Records
	"journal.pool":           true,
	"roaming.generations":    true,
	"temps.Table.requesters": true,
}

type reference struct {
	address uintptr
	to      reflect.Type
}

func footprintOf(p *process) map[string]int {
	f := footprint{map[string]int{}, map[reference]bool{}}
	f.add("core", reflect.ValueOf(p.core))
	f.add("bridges", reflect.ValueOf(p.bridges))
	return f.bytes
}

// isNew reports whether a pointer, map or slice leads to something that has not been counted.
func (f footprint) isNew(v reflect.Value) bool {
	r := reference{v.Pointer(), v.Type()}
	if v.IsNil() || f.seen[r] {
		return false
	}
	f.seen[r] = true
	return true
}

// add counts what v refers to. It cannot see the variables of a closure.
func (f footprint) add(field string, v reflect.Value) {
	t := v.Type()
	switch v.Kind() {
	case reflect.String:
		f.bytes[field] += v.Len()
	case reflect.Interface:
		if !v.IsNil() {
			f.add(field, v.Elem())
		}
	case reflect.Pointer:
		if !isSimulated(t.Elem()) && f.isNew(v) {
			f.bytes[typeName(t.Elem())] += int(t.Elem().Size())
			f.add(field, v.Elem())
		}
	case reflect.Map:
		if f.isNew(v) {
			f.bytes[field] += v.Len() * int(t.Key().Size()+t.Elem().Size())
			for key, value := range v.Seq2() {
				f.add(field, key)
				f.add(field, value)
			}
		}
	case reflect.Slice:
		if f.isNew(v) {
			f.bytes[field] += v.Cap() * int(t.Elem().Size())
			f.addElements(field, v)
		}
	case reflect.Array:
		f.addElements(field, v)
	case reflect.Struct:
		for i := range v.NumField() {
			if isNumber(v.Field(i).Kind()) {
				continue
			}
			if name := typeName(t) + "." + t.Field(i).Name; !slowTables[name] && !slowTables[typeName(t)] {
				f.add(name, v.Field(i))
			}
		}
	default: // numbers are part of what holds them
	}
}

func (f footprint) addElements(field string, v reflect.Value) {
	if isNumber(v.Type().Elem().Kind()) {
		return
	}
	for i := range v.Len() {
		f.add(field, v.Index(i))
	}
}

func isSimulated(t reflect.Type) bool {
	return strings.HasPrefix(t.PkgPath(), "hopwire/internal/sim")
}

func isNumber(k reflect.Kind) bool { return k <= reflect.Complex128 }

// typeName leaves out the arguments of a generic type.
func typeName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.String(), "[")
	return name
}
