package web

import (
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/web/api"
	"hopwire/internal/web/fileserver"
)

const (
	filesPrefix = "/fileserver/"
	// fileRole may use the file server. A user with no other role can use nothing else.
	fileRole     = "fileserver"
	maxTransfers = 64
)

// Files configures the file server for blob messages.
type Files struct {
	fileserver.Options
	// Roles may use it in place of the Admins and Readers of Login, unless it is nil.
	Roles []string
}

// scope says for what a login is given.
type scope int

const (
	forBroker scope = iota
	// forBrokerUsers is a port without users of its own, which takes those of the broker.
	forBrokerUsers
	forFiles
	// forFilesInPath is /fileserver/login/USER/PASSWORD/NAME. Java's client has no other way: it
	// ignores a user in the URL, and cannot answer a challenge to a streamed upload. It copies the URL
	// into the message, so that password must open nothing but the file server.
	forFilesInPath
)

func (s scope) check(p message.Principal) *refusal {
	onlyFiles := len(p.Groups) > 0 &&
		!slices.ContainsFunc(p.Groups, func(role string) bool { return role != fileRole })
	switch {
	case s == forBrokerUsers && p.Guest:
		return &refusal{status: http.StatusUnauthorized, detail: "the user name or password is wrong"}
	case s == forBroker && onlyFiles:
		return forbidden("user %.100q may use only %s", p.User, filesPrefix)
	case s == forFilesInPath && !onlyFiles:
		return forbidden("a login in the path is copied into messages, so it needs a user whose only"+
			" role is %s", fileRole)
	}
	return nil
}

// fileSite is the file server with its logins, which are nil if the port has none.
type fileSite struct {
	folder           *fileserver.Folder
	inHeader, inPath *logins
	slots            slots
	explained        sync.Once
}

func newFileSite(o *Files, port *logins, log *slog.Logger) *fileSite {
	f := &fileSite{folder: fileserver.New(o.Options, log), slots: make(slots, maxTransfers)}
	log.Info("serving blobs at "+filesPrefix, "folder", o.Dir)
	if port == nil {
		return f
	}
	roles := *port.Login
	if o.Roles != nil {
		roles.Admins, roles.Readers = o.Roles, nil
	}
	roles.Admins = append(slices.Clone(roles.Admins), fileRole)
	within := func(s scope) *logins {
		l := *port // shares the throttle
		l.Login, l.scope = &roles, s
		return &l
	}
	f.inHeader, f.inPath = within(forFiles), within(forFilesInPath)
	return f
}

func (s *Server) serveFiles(w http.ResponseWriter, r *http.Request) {
	f, logins := s.files, s.files.inHeader
	name := strings.TrimPrefix(r.URL.Path, filesPrefix)
	if parts := strings.SplitN(name, "/", 4); len(parts) == 4 && parts[0] == "login" {
		r = r.Clone(r.Context())
		r.SetBasicAuth(parts[1], parts[2])
		name, logins = parts[3], f.inPath
	}
	ctx, admitted, refused := s.admit(w, r, logins)
	switch {
	case logins == nil:
		refused = forbidden("the file server needs a login; start the broker with --http-users FILE")
	case refused == nil && admitted.ReadOnly && r.Method != http.MethodGet:
		refused = forbidden("user %.100q may only read files", admitted.User)
	case refused == nil && manage.LimitsOf(ctx).Hides():
		refused = forbidden("user %.100q needs the role %s, because a file can be the body of a message"+
			" of any destination", admitted.User, fileRole)
	}
	if refused != nil {
		if r.Method == http.MethodPut { // Java's client does not show the answer
			f.explained.Do(func() {
				s.options.Log.Warn("an upload was refused, and further ones are not logged: "+refused.detail+
					"; end the uploadUrl of Java clients with /fileserver/login/USER/PASSWORD/",
					"address", addressOf(r.RemoteAddr).String())
			})
		}
		refused.write(w, r)
		return
	}
	ctx, stop := logins.watch(ctx, r, admitted)
	defer stop()
	if !f.slots.take(ctx) {
		api.WriteProblem(w, http.StatusServiceUnavailable, "too many transfers are running; try again")
		return
	}
	defer func() { <-f.slots }()
	status, text := f.folder.Serve(w, r, name)
	if status != 0 {
		api.WriteProblem(w, status, text)
	}
}
