package selector

import "hopwire/internal/domain/message"

// Matcher is the fastest way to evaluate one selector on many messages. It reuses its memory, so it
// is not safe for concurrent use. The zero value is ready.
type Matcher struct{ view message.Projection }

// Matches is Selector.Matches. It keeps no reference to the selector or the message.
func (x *Matcher) Matches(s *Selector, m message.View) bool {
	if s == nil {
		return true
	}
	x.view.Show(m, s.fields)
	matches := holds(s.root, &x.view)
	x.view.Show(message.View{}, message.FieldSet{})
	return matches
}
