package spring

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config/finding"
	"hopwire/internal/netio/address"
)

// Limits on placeholders.
const (
	maxPlaceholderDepth = 16
	maxValueBytes       = 64 << 10
	maxLookups          = 10_000 // for one value
)

// resolver replaces placeholders. As in Spring, each configurer bean goes over a value in turn.
type resolver struct {
	doc          *Document
	log          *finding.Log
	configurers  []*configurer
	files        []string // the property files that were read
	incomplete   bool     // a property file could not be read, which was reported
	warned       bool     // about the missing configurer
	lookups      int
	visits       int  // of elements that hold properties
	firstRelease bool // see ResolveAsFirstRelease
	isSecret     bool // see ResolveSetting

	onLookup func(name string) // may be nil
}

// errReported is the failure of a value that follows from a problem that is in the log.
var errReported = errors.New("reported")

// Resolve replaces the placeholders of a value. If that fails, it logs the problem and mutes the
// position.
func (d *Document) Resolve(text string, at finding.Pos) (string, bool) {
	value, err := d.resolver.resolve(text, at)
	if err == nil {
		return value, true
	}
	if p, ok := errors.AsType[finding.Problem](err); ok {
		d.log.Problem(at, "%s", p.Text).Fix("%s", p.Fix)
	}
	d.log.Mute(at)
	return "", false
}

// ResolveSetting is Resolve for the value of a named setting. In a password, an undefined
// placeholder amid other text may be a part of the password itself, so findings do not name it.
func (d *Document) ResolveSetting(name, text string, at finding.Pos) (string, bool) {
	d.resolver.isSecret = address.NamesSecret(name)
	defer func() { d.resolver.isSecret = false }()
	return d.Resolve(text, at)
}

// TryResolve is Resolve for a value whose failure is not a problem of the file.
func (d *Document) TryResolve(text string) (string, bool) {
	quiet := *d.resolver
	quiet.log = new(finding.Log)
	value, err := quiet.resolve(text, finding.Pos{})
	return value, err == nil
}

// ResolveAsFirstRelease gives the value that Hopwire's first release gave a text, so that a store
// which that release created can be found. It read no imports, let property files win over the
// environment, and did not know the JVM's properties.
func (d *Document) ResolveAsFirstRelease(text string, at finding.Pos) (string, bool) {
	if d.firstRelease == nil {
		d.firstRelease = &resolver{doc: d, log: new(finding.Log), firstRelease: true}
		d.firstRelease.configure(d.root.Children)
	}
	if len(d.firstRelease.configurers) == 0 {
		return text, !strings.Contains(text, "${")
	}
	value, err := d.firstRelease.resolve(text, at)
	return value, err == nil
}

// HasConfigurer reports whether the file has a bean that replaces ${...}.
func (d *Document) HasConfigurer() bool {
	return slices.ContainsFunc(d.resolver.configurers,
		func(c *configurer) bool { return c.prefix == "${" })
}

func (r *resolver) resolve(text string, at finding.Pos) (_ string, err error) {
	r.lookups = 0
	for _, c := range r.configurers {
		if r.firstRelease {
			break
		}
		p := pass{resolver: r, syntax: c.syntax, at: at, lookup: c.lookup}
		if text, err = p.expand(text, 0); err != nil {
			return "", err
		}
	}
	// Other names are looked for everywhere, because Karaf and Spring Boot bring their own configurer.
	last := pass{resolver: r, syntax: usualSyntax, at: at, lookup: r.anywhere, unknown: r.undefined}
	value, err := last.expand(text, 0)
	if err == nil && value != text && !r.warned && !r.doc.HasConfigurer() {
		r.warned = true
		r.log.Notice(at, finding.Warning, finding.Differs, "the file has placeholders but no "+
			"PropertyPlaceholderConfigurer bean%s", r.doc.UnreadImports()).
			So("Hopwire replaces them from -D, ActiveMQ's directories and the environment, while a " +
				"standalone ActiveMQ keeps them as text").
			Fix(`add <bean ` +
				`class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/> to <beans>`)
	}
	return value, err
}

// location replaces the placeholders in the name of a file.
func (r *resolver) location(text string, at finding.Pos) (string, error) {
	r.lookups = 0
	p := pass{resolver: r, syntax: usualSyntax, at: at}
	p.lookup = func(name string) (string, bool, error) {
		if v, ok := r.doc.environment(name); ok && !r.firstRelease {
			return v, true, nil
		}
		return r.anywhere(name)
	}
	p.unknown = func(name string, _ finding.Pos) error {
		return fmt.Errorf("${%s} is not defined", name)
	}
	text, err := p.expand(strings.TrimSpace(text), 0)
	if err != nil || !strings.Contains(text, "#{") {
		return text, err
	}
	result, err := r.doc.Evaluate(text)
	return result.Text, err
}

// anywhere finds a name in any property file, or else in the system.
func (r *resolver) anywhere(name string) (string, bool, error) {
	env := &r.doc.env
	overrides := func(c *configurer) bool { return c.mode == systemFirst }
	if v, ok := env.Defines[name]; ok && slices.ContainsFunc(r.configurers, overrides) {
		return v, true, nil
	}
	for _, c := range r.configurers {
		if v, ok := c.properties[name]; ok {
			v, err := r.doc.decrypted(name, v)
			return v, true, err
		}
	}
	v, ok := r.doc.system(name)
	if r.firstRelease && env.Defines[name] == "" &&
		(name == "java.io.tmpdir" || r.doc.standardProperty(name)+env.JavaProperties[name] != "") {
		v, ok = env.LookupEnv(name)
	}
	return v, ok, nil
}

// undefined decides what becomes of a placeholder that has no value and no default.
func (r *resolver) undefined(name string, at finding.Pos) error {
	fix := fmt.Sprintf("pass -D %s=VALUE, or set it in the environment", name)
	if len(r.files) > 0 {
		fix += " or in " + strings.Join(r.files[:min(len(r.files), 3)], " or ")
	}
	switch {
	case r.incomplete:
		return errReported
	case slices.ContainsFunc(r.configurers, func(c *configurer) bool { return c.keepUnknown }):
		r.log.Risk(at, "placeholder ${%s} is not defined", name).So("it stays in the value as text").
			Fix("%s", fix)
		return nil
	}
	return mistake(at, fmt.Sprintf("placeholder ${%s} is not defined%s", name, r.doc.UnreadImports()),
		fix)
}

// syntax is how a configurer's placeholders are written.
type syntax struct{ prefix, suffix, separator string }

var usualSyntax = syntax{"${", "}", ":"}

// pass replaces the placeholders of one syntax in one value.
type pass struct {
	*resolver
	syntax
	at     finding.Pos
	lookup func(name string) (value string, found bool, err error)
	// unknown is called for a name without value or default. The placeholder stays unless it fails.
	unknown func(name string, at finding.Pos) error
}

func (p *pass) expand(text string, depth int) (string, error) {
	if !strings.Contains(text, p.prefix) {
		return text, nil
	}
	if depth > maxPlaceholderDepth || p.lookups > maxLookups {
		return "", mistake(p.at, fmt.Sprintf("placeholders refer to each other in a circle, or more "+
			"than %d deep", maxPlaceholderDepth), "give one of them a plain value")
	}
	var b strings.Builder
	whole := len(strings.TrimSpace(text))
	for {
		before, rest, found := strings.Cut(text, p.prefix)
		end := p.outside(rest, p.suffix)
		if found && end < 0 && p.unknown != nil {
			p.log.Risk(p.at, "a placeholder has no closing %s", p.suffix).
				So("it stays in the value as text, as in ActiveMQ").Fix("close it, unless the text is meant")
		}
		if !found || end < 0 {
			return b.String() + text, nil
		}
		isAmidText := len(p.prefix)+end+len(p.suffix) < whole
		hideName := (p.isSecret && isAmidText) || address.IsInsideSecret(before, rest[end:])
		value, err := p.placeholder(rest[:end], depth, hideName)
		if err != nil {
			return "", err
		}
		b.WriteString(before + value)
		text = rest[end+len(p.suffix):]
		if b.Len() > maxValueBytes {
			return "", mistake(p.at, fmt.Sprintf("the value is longer than %d bytes", maxValueBytes),
				"shorten the properties that it uses")
		}
	}
}

// outside returns the index of the first mark that is not inside a nested placeholder, or -1.
func (s syntax) outside(text, mark string) int {
	opening := s.prefix
	if s.suffix == "}" && strings.HasSuffix(opening, "{") {
		opening = "{" // also that of an expression
	}
	open := 0
	for i := range len(text) {
		switch rest := text[i:]; {
		case open == 0 && strings.HasPrefix(rest, mark):
			return i
		case strings.HasPrefix(rest, opening):
			open++
		case strings.HasPrefix(rest, s.suffix):
			open--
		}
	}
	return -1
}

// placeholder returns the value of what stands between prefix and suffix. The default is looked at
// only if it is needed. With hideName, a finding does not name an undefined placeholder.
func (p *pass) placeholder(inner string, depth int, hideName bool) (string, error) {
	p.lookups++
	name, fallback, hasFallback := inner, "", false
	if i := p.outside(inner, p.separator); i >= 0 {
		name, fallback, hasFallback = inner[:i], inner[i+len(p.separator):], true
	}
	name, err := p.expand(name, depth+1)
	if err != nil {
		return "", err
	}
	p.doc.asked[name] = true
	if p.onLookup != nil {
		p.onLookup(name)
	}
	value, found, err := p.lookup(name)
	switch {
	case err != nil:
		return "", err
	case value == invalidValue:
		at := p.doc.invalid[name]
		return "", mistake(p.at, fmt.Sprintf("a placeholder uses %s:%d, which cannot be decoded", at.File,
			at.Line), "save that file as UTF-8")
	case found:
		return p.expand(value, depth+1)
	case hasFallback:
		return p.expand(fallback, depth+1)
	case p.unknown != nil && hideName:
		err = p.unknown("...", p.at)
	case p.unknown != nil:
		err = p.unknown(name, p.at)
	}
	return p.prefix + name + p.suffix, err
}
