package memlimit

import (
	"unsafe"

	automem "github.com/KimMachineGun/automemlimit/memlimit"
	"golang.org/x/sys/windows"
)

// fromJob provides the memory limit of the process's job object, as in a Windows container.
func fromJob() (uint64, error) {
	var job windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	err := windows.QueryInformationJobObject(0, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&job)), uint32(unsafe.Sizeof(job)), nil)
	flags := job.BasicLimitInformation.LimitFlags
	ofJob := flags&windows.JOB_OBJECT_LIMIT_JOB_MEMORY != 0
	switch ofProcess := flags&windows.JOB_OBJECT_LIMIT_PROCESS_MEMORY != 0; {
	case err != nil:
		return 0, err
	case ofProcess && (!ofJob || job.ProcessMemoryLimit < job.JobMemoryLimit):
		return uint64(job.ProcessMemoryLimit), nil
	case ofJob:
		return uint64(job.JobMemoryLimit), nil
	}
	return 0, automem.ErrNoLimit
}
