package codec

// Optional is a number that may be null.
type Optional struct {
	N   uint32
	Set bool
}

// Some returns an Optional that is set.
func Some(n uint32) Optional { return Optional{n, true} }

// Or returns the number, or byDefault if it is null.
func (o Optional) Or(byDefault uint32) uint32 {
	if o.Set {
		return o.N
	}
	return byDefault
}

// Fields reads the fields of a composite type in order. A field that is null or missing has the
// zero value. The first error is kept for Err, and names the field.
type Fields struct {
	of       Descriptor
	elements Elements
	err      error
}

// FieldsOf returns the fields of a composite type, given the two results of Value.Described.
func FieldsOf(of Descriptor, list Value) Fields {
	f := Fields{of: of}
	if list.Type() != ListType {
		f.err = malformed("%s is %s, not a list", of, list.Type())
		return f
	}
	f.elements, f.err = list.Elements()
	return f
}

// Err returns the first error.
func (f *Fields) Err() error { return f.err }

func (f *Fields) fail(err error) {
	if f.err == nil && err != nil {
		f.err, f.elements = err, Elements{}
	}
}

// nested returns a reader for the fields of v, which must be a composite of type want. Pass the
// reader to adopt afterwards, to propagate its error.
func (f *Fields) nested(v Value, want Descriptor) Fields {
	d, list := v.Described()
	if d != want {
		return Fields{err: malformed("%s has %s where %s must be", f.of, v.Type(), want)}
	}
	return FieldsOf(d, list)
}

func (f *Fields) adopt(inner *Fields) { f.fail(inner.err) }

// Value returns the next field, of any type.
func (f *Fields) Value() Value {
	if f.elements.left == 0 {
		return nil
	}
	v, err := f.elements.Next()
	if err != nil {
		f.fail(malformed("%s: %v", f.of, err))
	}
	return v
}

// Skip passes over n fields.
func (f *Fields) Skip(n int) {
	for range n {
		f.Value()
	}
}

// Typed returns the next field, or nil if it is null. It must have the given type.
func (f *Fields) Typed(name string, want Type) Value {
	v := f.Value()
	switch t := v.Type(); {
	case t == want, want == String && t == Symbol:
		return v
	case t != Null:
		f.fail(malformed("field %s of %s is %s, not %s", name, f.of, t, want))
	}
	return nil
}

// Bool reads a boolean.
func (f *Fields) Bool(name string) bool {
	v := f.Typed(name, Boolean)
	return v != nil && v.Bool()
}

// Number reads a Ubyte, Ushort or Uint.
func (f *Fields) Number(name string, want Type) Optional {
	if v := f.Typed(name, want); v != nil {
		return Some(uint32(v.Uint()))
	}
	return Optional{}
}

// Uint reads a uint.
func (f *Fields) Uint(name string) Optional { return f.Number(name, Uint) }

// mandatory reads a uint that must not be null.
func (f *Fields) mandatory(name string) uint32 {
	n := f.Uint(name)
	f.require(name, n.Set)
	return n.N
}

func (f *Fields) require(name string, present bool) {
	if !present {
		f.fail(Errorf(InvalidField, "%s needs the field %s", f.of, name))
	}
}

// Time reads a timestamp, in milliseconds since 1970.
func (f *Fields) Time(name string) int64 {
	if v := f.Typed(name, Timestamp); v != nil {
		return v.Int()
	}
	return 0
}

// Text reads a string or a symbol.
func (f *Fields) Text(name string) string { return string(f.Bytes(name, String)) }

// Bytes reads a Binary or a String without a copy. It returns nil only for null.
func (f *Fields) Bytes(name string, want Type) []byte {
	if v := f.Typed(name, want); v != nil {
		return v.Bytes()
	}
	return nil
}

func (f *Fields) symbols(name string) []string {
	list, err := f.Value().symbols()
	if err != nil {
		f.fail(malformed("field %s of %s: %v", name, f.of, err))
	}
	return list
}
