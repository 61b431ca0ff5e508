package server

import (
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/survey"
)

// management is the part of a Broker that answers an operator's queries and makes an operator's
// changes. It owns the surveys of the network, and the answers that several callers share.
type management struct {
	b *Broker

	surveyor  *survey.Surveyor
	maps      shared[*operate.Map]
	rosters   shared[*operate.Roster]
	views     shared[survey.Report]
	findings  shared[*operate.Attention] // for views
	attention shared[*operate.NetworkAttention]
	rates     rates // used only by the running computation of views
	limits    operate.LimitWatch
	disks     disks
	edits     fileChanges
	farewells farewells
}
