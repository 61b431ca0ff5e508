package jolokia

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"hopwire/internal/base/charset"
	"hopwire/internal/web/mbean"
)

// maxPolicyBytes limits a jolokia-access.xml.
const maxPolicyBytes = 1 << 20

var commandNames = []string{"read", "write", "exec", "list", "search", "version", "notification",
	"config"}

// Policy is a jolokia-access.xml. The zero value allows everything.
type Policy struct {
	clients        clientRules
	limitsCommands bool
	commands       []string
	allow, deny    []rule
	hidden         []mbean.ObjectName // the patterns of <filter>
	isInvalid      bool               // the file cannot be read, so nothing is allowed
}

// rule is an <mbean> element.
type rule struct {
	name    mbean.ObjectName
	members map[string][]string // by command: read, write or exec
}

// policyElement is any element of the file.
type policyElement struct {
	XMLName  xml.Name
	Mode     string          `xml:"mode,attr"`
	Text     string          `xml:",chardata"`
	Children []policyElement `xml:",any"`
}

// ReadPolicy reads a jolokia-access.xml. If there is no such file, everything is allowed. With an
// error it returns a policy that allows nothing, as Jolokia does.
func ReadPolicy(path string) (Policy, error) {
	var p Policy
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		defer file.Close()
		if err = p.parse(io.LimitReader(file, maxPolicyBytes)); err != nil {
			err = fmt.Errorf("%s: %w", path, err)
		}
	}
	if err != nil {
		return Policy{isInvalid: true}, err
	}
	return p, nil
}

func (p *Policy) parse(in io.Reader) error {
	data, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	var root policyElement
	decoder := xml.NewDecoder(strings.NewReader(charset.File(data, charset.OfXML(data))))
	// The text is UTF-8 by now, whatever it declares.
	decoder.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil }
	switch err := decoder.Decode(&root); {
	case errors.Is(err, io.EOF):
		return errors.New("the file has no element such as <restrict>")
	case err != nil:
		return err
	}
	return p.add(&root)
}

// add reads the sections in an element. As in Jolokia, they may stand at any depth.
func (p *Policy) add(e *policyElement) (err error) {
	switch e.XMLName.Local {
	case "remote":
		return p.clients.addRemote(e)
	case "http":
		return p.clients.addMethods(e)
	case "cors":
		return p.clients.addCORS(e)
	case "commands":
		return p.addCommands(e)
	case "filter":
		return p.addFilter(e)
	case "allow", "mbeans":
		p.allow, err = appendRules(p.allow, e)
	case "deny":
		p.deny, err = appendRules(p.deny, e)
	default:
		for i := range e.Children {
			err = errors.Join(err, p.add(&e.Children[i]))
		}
	}
	return err
}

func (p *Policy) addCommands(section *policyElement) error {
	p.limitsCommands = true
	for _, e := range section.Children {
		name := strings.ToLower(strings.TrimSpace(e.Text))
		if e.XMLName.Local != "command" || !slices.Contains(commandNames, name) {
			return fmt.Errorf("<%s>%.40s is no <command> such as read or exec", e.XMLName.Local, name)
		}
		p.commands = append(p.commands, name)
	}
	return nil
}

// addFilter reads the patterns of <filter>. As in Jolokia, a pattern is a domain alone, or a domain
// with some of an MBean's keys.
func (p *Policy) addFilter(section *policyElement) error {
	for _, e := range section.Children {
		pattern := strings.TrimSpace(e.Text)
		_, keys, hasKeys := strings.Cut(pattern, ":")
		switch {
		case e.XMLName.Local != "mbean":
			return fmt.Errorf("<filter> may only contain <mbean> elements, but has <%s>", e.XMLName.Local)
		case pattern == "":
			continue
		case !hasKeys:
			pattern += ":*"
		case !slices.Contains(strings.Split(keys, ","), "*"):
			pattern += ",*"
		}
		name, err := mbean.ParseName(pattern)
		if err != nil {
			return fmt.Errorf("<filter>: %w", err)
		}
		p.hidden = append(p.hidden, name)
	}
	return nil
}

// hides reports whether search and list leave an MBean out. Other commands can still use it.
func (p *Policy) hides(name mbean.ObjectName) bool {
	return slices.ContainsFunc(p.hidden,
		func(pattern mbean.ObjectName) bool { return pattern.Matches(name) })
}

func appendRules(rules []rule, section *policyElement) ([]rule, error) {
	for _, bean := range section.Children {
		r := rule{members: map[string][]string{}}
		var names []string
		for _, e := range bean.Children {
			switch text := strings.TrimSpace(e.Text); e.XMLName.Local {
			case "name":
				names = append(names, text)
			case "operation":
				r.members["exec"] = append(r.members["exec"], text)
			case "attribute":
				r.members["read"] = append(r.members["read"], text)
				if !strings.EqualFold(e.Mode, "read") {
					r.members["write"] = append(r.members["write"], text)
				}
			default:
				return nil, fmt.Errorf("<%s> is none of <name>, <attribute> and <operation>",
					e.XMLName.Local)
			}
		}
		if bean.XMLName.Local != "mbean" || len(names) != 1 {
			return nil, fmt.Errorf("<%s> may only contain <mbean> elements, each with one <name>",
				section.XMLName.Local)
		}
		var err error
		if r.name, err = mbean.ParseName(names[0]); err != nil {
			return nil, err
		}
		rules = append(rules, r)
	}
	return rules, nil
}

func (p *Policy) allowsCommand(command string) bool {
	return !p.limitsCommands || slices.Contains(p.commands, command)
}

// check returns an error unless a command may use a member of an MBean. spellings are the member's
// name, and the other forms in which a rule may name it.
//
// As in Jolokia, <deny> makes exceptions only to the commands that are allowed, and <allow> only to
// the others. ActiveMQ's own file forbids exec, and then allows all operations of the broker.
func (p *Policy) check(command string, name mbean.ObjectName, spellings ...string) error {
	isAllowed := p.allowsCommand(command)
	exceptions := p.allow
	if isAllowed {
		exceptions = p.deny
	}
	if isAllowed == covers(exceptions, command, name, spellings) {
		return mbean.Forbidden("jolokia-access.xml forbids to %s %.100s of the MBean %s", command,
			spellings[0], name)
	}
	return nil
}

// covers reports whether rules name a member. A rule for exactly this MBean hides the patterns.
func covers(rules []rule, command string, name mbean.ObjectName, spellings []string) bool {
	hasExact := slices.ContainsFunc(rules,
		func(r rule) bool { return !r.name.IsPattern() && r.name.Matches(name) })
	for _, r := range rules {
		if (hasExact && r.name.IsPattern()) || !r.name.Matches(name) {
			continue
		}
		for _, pattern := range r.members[command] {
			if slices.ContainsFunc(spellings, func(s string) bool { return mbean.Glob(pattern, s) }) {
				return true
			}
		}
	}
	return false
}
