//go:build !windows

package memlimit

import automem "github.com/KimMachineGun/automemlimit/memlimit"

// fromJob provides no limit: only Windows has job objects.
func fromJob() (uint64, error) { return 0, automem.ErrNoLimit }
