package dest

import (
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// An authorization map has one entry for all temporary destinations, so it cannot keep one team's
// replies from another team. This file does: on a broker with logins, a temporary destination
// belongs to the user who has created it. Package network/temps has the rules for peers.

// Match says how a reader has come to a temporary destination.
type Match uint8

// The kinds of matches. A reader who knows the exact name of a destination whose creator is unknown
// may well be that creator. A wildcard gives no such hint.
const (
	ByName Match = iota
	ByWildcard
)

// Steals reports whether a connection must not read a temporary destination, because the
// destination belongs to another user or, with GuardTemps, to another connection.
func (r *Registry) Steals(c *conn.Conn, name message.Destination, how Match) bool {
	if !r.GuardsTemps() || !name.IsTemp() || r.allowsStealing(name) {
		return false
	}
	if r.cfg.GuardTemps && !c.IsBridge && !r.isOwner(c, name) {
		return true
	}
	return !c.IsAdministrator && r.IsHiddenFrom(c.Principal.User, name, how)
}

// GuardsTemps reports whether any temporary destination can be closed to any connection.
func (r *Registry) GuardsTemps() bool { return r.cfg.GuardTemps || r.cfg.HasLogins }

// IsHiddenFrom reports whether a user must not read a destination, because it is the temporary
// destination of another user. The destination need not exist any more.
func (r *Registry) IsHiddenFrom(user string, name message.Destination, how Match) bool {
	if !r.BelongsToCreator(name) {
		return false
	}
	creator := r.CreatorOf(name)
	if creator == network.UnknownUser {
		return how == ByWildcard
	}
	return !creator.Is(user)
}

// BelongsToCreator reports whether a name is that of a temporary destination which only its
// creator's user may read.
func (r *Registry) BelongsToCreator(name message.Destination) bool {
	return r.cfg.HasLogins && name.IsTemp() && !r.allowsStealing(name)
}

func (r *Registry) allowsStealing(name message.Destination) bool {
	if d := r.Find(name); d != nil {
		return d.Policy.AllowTempDestinationStealing
	}
	return r.cfg.Policies.Find(name).AllowTempDestinationStealing
}

func (r *Registry) isOwner(c *conn.Conn, name message.Destination) bool {
	d := r.Find(name)
	return name.TempOwner() == c.ID || (d != nil && d.Temp.Owner == c)
}

// IsPrivateFrom reports whether d is the temporary destination of another connection than c, and
// its policy does not open it to others. c may be nil.
func (d *Destination) IsPrivateFrom(c *conn.Conn) bool {
	if !d.Name.IsTemp() || d.Policy.AllowTempDestinationStealing {
		return false
	}
	// A client chooses its connection id, so the id alone does not show that c is the owner.
	return c == nil || !d.r.isOwner(c, d.Name) || d.r.Steals(c, d.Name, ByName)
}

// CreatorOf returns the user who has created a temporary destination. If the destination does not
// exist, that is the user of the connection in its name.
func (r *Registry) CreatorOf(name message.Destination) network.User {
	if d := r.Find(name); d != nil {
		return d.Temp.Creator
	}
	creator, _ := r.temps.creators.Get(name.TempOwner())
	return creator
}

// RememberCreator records that the connection in a destination's name is that of its creator.
// Another user who creates the destination again after its end then gets none of its late replies.
func (d *Destination) RememberCreator() {
	if id := d.Name.TempOwner(); id != "" && d.Temp.Creator != network.UnknownUser {
		d.r.temps.creators.Put(id, d.Temp.Creator)
	}
}

// LearnCreator sets the creator of a temporary destination, unless it already has one.
func (d *Destination) LearnCreator(creator network.User) {
	if d.Temp.Creator == network.UnknownUser && creator != network.UnknownUser {
		d.Temp.Creator = creator
		d.r.Events.CreatorLearned.Notify(d)
	}
}

// userOf returns the creator of the temporary destinations that a connection asks for. A bridge
// asks for those of its broker's clients.
func (r *Registry) userOf(c *conn.Conn) network.User {
	if !r.cfg.HasLogins || c.IsBridge {
		return network.UnknownUser
	}
	return network.UserOf(c.Principal.User)
}

// checkClaim returns an error if a temporary destination has the id of c in its name, but belongs
// to another user. The client must learn of that before it names the destination in a request.
func (r *Registry) checkClaim(c *conn.Conn, name message.Destination) error {
	if name.TempOwner() == c.ID && r.Steals(c, name, ByName) {
		return message.Errorf(message.Denied, "%s belongs to another user, who has had a connection"+
			" with the same id; connect with a new connection id", name)
	}
	return nil
}

// AddTemp executes a client's request for a temporary destination, which may exist already.
func (r *Registry) AddTemp(c *conn.Conn, name message.Destination) error {
	if err := r.checkClaim(c, name); err != nil {
		return err
	}
	d := r.Find(name)
	isNew := d == nil
	if isNew {
		if err := c.Permissions.Check(access.Create, name); err != nil {
			return err
		}
		d = r.CreateTemp(name, r.userOf(c), OwnerRoute{})
	}
	if !r.IsHiddenFrom(c.Principal.User, name, ByName) {
		d.Own(c)
	}
	if isNew && d.Temp.Owner == c && name.TempOwner() == c.ID && !c.IsBridge {
		r.Events.CreatedByOwner.Notify(d)
	}
	return nil
}

// CreateTempForSend creates a temporary destination for allowTempAutoCreationOnSend. The sender
// owns it, but is its creator only if the name contains the sender's connection id.
func (r *Registry) CreateTempForSend(c *conn.Conn, name message.Destination) {
	isNamed, creator := name.TempOwner() == c.ID, network.UnknownUser
	if isNamed {
		creator = r.userOf(c)
	}
	d := r.CreateTemp(name, creator, OwnerRoute{})
	d.Own(c)
	d.Temp.CreatedBySend = !isNamed
}

// rememberedCreators is how many connections' users a Registry remembers at least.
const rememberedCreators = 5000

func newCreators() lists.Recent[message.ConnectionID, network.User] {
	return lists.Recent[message.ConnectionID, network.User]{Size: rememberedCreators}
}
