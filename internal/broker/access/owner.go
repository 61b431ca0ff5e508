package access

import (
	"encoding/json"
	"slices"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Owner is the user that a durable subscription keeps messages for. It is stored as JSON.
//
// The subscription keeps a topic if the user could read it at the last connect, or may read it now
// with the groups of that time. The groups alone would not do: if an operator renames one while the
// user is away, the subscription would miss messages.
type Owner struct {
	User   string   `json:"user"` // "" for a bridge that acts as no user
	Groups []string `json:"groups,omitempty"`
	Names  []string `json:"names,omitempty"`
	// Reads is the result of Permissions.Readable at the last connect.
	Reads []string `json:"reads"`
	// Provisional means that the subscription had no owner, and has messages from that time that this
	// user may not read. They may be somebody else's.
	Provisional bool `json:"provisional,omitempty"`

	perms *Permissions
}

// NewOwner returns the user as the owner of a subscription to topics.
func (r *Permissions) NewOwner(topics message.Destination) *Owner {
	o := &Owner{Reads: r.Readable(topics), perms: r}
	if r != nil {
		o.User, o.Groups, o.Names = r.user.User, r.user.Groups, r.user.Names
	}
	return o
}

// DecodeOwner is the inverse of Owner.Encode.
func (c *Control) DecodeOwner(text []byte) (*Owner, error) {
	o := &Owner{}
	if err := json.Unmarshal(text, o); err != nil {
		return nil, err
	}
	o.perms = c.For(message.Principal{User: o.User, Groups: o.Groups, Names: o.Names}, "")
	return o, nil
}

// Encode returns the stored form.
func (o *Owner) Encode() []byte {
	text, _ := json.Marshal(o) // strings cannot fail
	return text
}

// Permissions returns the owner's permissions.
func (o *Owner) Permissions() *Permissions { return o.perms }

// Keeps reports whether the subscription keeps the messages of one of its topics.
func (o *Owner) Keeps(topic message.Destination) bool {
	return AnyMatches(o.Reads, topic) || o.perms.Has(Read, topic)
}

// Kept returns the names and patterns of all that Keeps accepts of the subscribed topics.
func (o *Owner) Kept(topics message.Destination) []string {
	return slices.Concat(o.Reads, o.perms.Readable(topics))
}

// AnyMatches reports whether a topic is among some names and patterns.
func AnyMatches(patterns []string, topic message.Destination) bool {
	return slices.ContainsFunc(patterns, func(name string) bool {
		return name == topic.Name ||
			policy.Matches(message.Destination{Kind: topic.Kind, Name: name}, topic)
	})
}

// User returns the user's name, or "" for a nil *Permissions.
func (r *Permissions) User() string {
	if r == nil {
		return ""
	}
	return r.user.User
}

// IsUser reports whether these are the permissions of the named user. "" names nobody.
func (r *Permissions) IsUser(name string) bool { return name != "" && r.User() == name }

// Readable returns the names and patterns of the part of some topics that the user may read,
// whether or not those topics exist.
func (r *Permissions) Readable(topics message.Destination) (names []string) {
	for _, m := range topics.Split() {
		switch {
		case !r.Has(Read, m):
		case r == nil || !m.IsPattern():
			names = append(names, m.Name)
		default:
			names = append(names, r.readableOf(m)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ReadableTopics returns the names and patterns of all topics that the user may read. r is not nil.
func (r *Permissions) ReadableTopics() []string {
	if !r.control.authenticated {
		return nil
	}
	return r.readableOf(message.Destination{Kind: message.Topic, Name: ">"})
}

func (r *Permissions) readableOf(pattern message.Destination) (names []string) {
	for _, granted := range r.control.authorizer.Readable(&r.user) {
		if policy.Covers(granted, pattern) {
			return []string{pattern.Name}
		}
		if part, ok := policy.Intersect(granted, pattern); ok {
			names = append(names, part.Name)
		}
	}
	return names
}

// HasAll reports whether the user has a permission on every topic that some names and patterns
// match. Has is satisfied with a part of a pattern.
func (r *Permissions) HasAll(perm Permission, topics []string) bool {
	if r == nil {
		return true
	}
	for _, name := range topics {
		for _, d := range policy.Probes(message.Destination{Kind: message.Topic, Name: name}) {
			if !r.control.authenticated || !r.control.authorizer.May(&r.user, perm, d) {
				return false
			}
		}
	}
	return true
}

// DenyStored records and logs that the user may not touch a stored subscription or session, and
// returns the error. what completes "not authorized to". Only the log has the destination and why.
func (r *Permissions) DenyStored(what string, d message.Destination, why string) error {
	r.count(Consume, d)
	text := "User " + r.user.User + " is not authorized to " + what
	r.control.rt.Emit(event.Event{Kind: event.AccessDenied, Reason: message.AccessDenied, Dest: d,
		Count: 1, Of: "user " + r.user.User + " stored", Text: text + " (" + r.label + "): " + why})
	return message.Errorf(message.Denied, "%s", text)
}
