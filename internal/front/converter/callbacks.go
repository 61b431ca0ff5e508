package converter

import "hopwire/internal/domain/message"

// callbacks has the callbacks of the commands that wait for their result, by command id. The broker
// answers most commands at once, so the newest is kept outside the map.
type callbacks struct {
	newestID int32
	newest   func(*message.Throwable) // nil once it is taken
	older    map[int32]func(*message.Throwable)
}

func (c *callbacks) isEmpty() bool { return c.newest == nil && len(c.older) == 0 }

func (c *callbacks) add(id int32, done func(*message.Throwable)) {
	if c.newest != nil {
		if c.older == nil {
			c.older = map[int32]func(*message.Throwable){}
		}
		c.older[c.newestID] = c.newest
	}
	c.newestID, c.newest = id, done
}

// take removes and returns the callback of a command. It returns nil if there is none.
func (c *callbacks) take(id int32) (done func(*message.Throwable)) {
	if id == c.newestID {
		done, c.newest = c.newest, nil
		return done
	}
	done = c.older[id]
	delete(c.older, id)
	return done
}
