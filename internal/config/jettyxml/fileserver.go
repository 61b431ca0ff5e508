package jettyxml

import (
	"os"
	"path/filepath"

	"hopwire/internal/config/finding"
)

// FileServer is the web application /fileserver, which keeps the bodies of blob messages.
type FileServer struct {
	Pos finding.Pos
	Dir string
	// Roles are those of a constraint on its own path, or nil.
	Roles []string
}

// addFileServer uses ActiveMQ's folder if it is there, because it may hold the bodies of pending
// messages. Otherwise the files belong with the data, and not with the program.
func (r *reader) addFileServer(o object) {
	dir := ""
	if base := o.get("resourceBase", "baseResourceAsString"); base != "" {
		dir, _ = r.doc.Locate(base) // "" if it is not on this machine
	}
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() {
		dir = filepath.Join(r.doc.JVMProperty("activemq.data"), "fileserver")
	}
	r.Files = &FileServer{Pos: o.pos, Dir: dir}
}

// chooseFileRoles finds a constraint that is meant for the file server.
func (r *reader) chooseFileRoles() {
	if c := r.constraints["/fileserver/*"]; r.Files != nil && c.authenticates {
		r.Files.Roles = append([]string{}, c.roles...)
	}
}
