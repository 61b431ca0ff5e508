package network

import (
	"strings"

	"hopwire/internal/domain/message"
)

// User is a user's name, or UnknownUser. A login can have an empty name, which is a known user.
type User string

// UnknownUser is the zero value of User.
const UnknownUser User = ""

const userPrefix = "user "

// UserOf returns the User with a name.
func UserOf(name string) User { return User(userPrefix + name) }

// Is reports whether u is the known user with that name.
func (u User) Is(name string) bool {
	own, isKnown := strings.CutPrefix(string(u), userPrefix)
	return isKnown && own == name
}

// creatorProperty tells a Hopwire peer which user has created a temporary destination. It is in the
// advisories of the destination and of its consumers.
const creatorProperty = "hopwireCreator"

// CreatorProperty returns the advisory property for a known user.
func CreatorProperty(creator User) message.Property {
	return message.Property{Name: creatorProperty,
		Value: strings.TrimPrefix(string(creator), userPrefix)}
}

// CreatorOf returns the creator that an advisory names, or UnknownUser.
func CreatorOf(advisory *message.Message) User {
	value, _ := advisory.Property(creatorProperty)
	if name, isText := value.(string); isText {
		return UserOf(name)
	}
	return UnknownUser
}
