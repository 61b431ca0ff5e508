package spring

import "hopwire/internal/config/finding"

// Repeat is a property that has more than one line in a file.
type Repeat struct{ Name, File string }

// RepeatsIn returns the repeated properties that the placeholders of a value use.
func (d *Document) RepeatsIn(text string) (all []Repeat) {
	quiet := *d.resolver
	quiet.log = new(finding.Log)
	quiet.onLookup = func(name string) {
		if file, isRepeated := d.repeated[name]; isRepeated {
			all = append(all, Repeat{name, file})
		}
	}
	_, _ = quiet.resolve(text, finding.Pos{}) // Resolve reports a failure
	return all
}

// Defines reports whether a placeholder with that name would have a value.
func (d *Document) Defines(name string) bool {
	_, found, _ := d.resolver.anywhere(name) // a value that cannot be decrypted is still defined
	return found
}
