package jms

import "strings"

// XAOp is an operation on the XAResource of a session in mode XA.
type XAOp string

// The operations of javax.transaction.xa.XAResource, including the variants of start and end.
const (
	XAStart    XAOp = "start"
	XAJoin     XAOp = "start join"
	XAResume   XAOp = "start resume"
	XASuspend  XAOp = "end suspend"
	XAEnd      XAOp = "end success"
	XAPrepare  XAOp = "prepare"
	XACommit   XAOp = "commit"
	XACommit1  XAOp = "commit1" // one phase
	XARollback XAOp = "rollback"
	XAForget   XAOp = "forget"
	XARecover  XAOp = "recover"
)

// Branch runs an operation on the named branch. For prepare it returns the vote, and for recover
// the names of the prepared branches. The text of an *Error is the XA error code.
func (s *Session) Branch(op XAOp, name string) (string, error) {
	verb, flags, _ := strings.Cut(string(op), " ")
	args := pairs{"session": s.id, "op": verb}
	args.set("xid", name)
	args.set("flags", flags)
	reply, _, err := s.p.call("xa", args, 0)
	return reply.pairs["result"], err
}
