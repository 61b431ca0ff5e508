package operate

import "hopwire/internal/manage"

// Machine is the machine of a broker, or of one member of its replicated group.
type Machine struct {
	// Member, Role and Condition are those of a manage.Member, or "" without a replicated group.
	Member    string `json:"member,omitempty"`
	Role      string `json:"role,omitempty"`
	Condition string `json:"condition,omitempty"`
	Version   string `json:"version,omitempty"` // of Hopwire; "" if the member was never heard
	// Deployment is nil unless hopwire deploy has installed the machine's files.
	Deployment *manage.Deployment `json:"deployment,omitempty"`
	// Load is nil for a member that cannot be reached.
	Load *MachineLoad `json:"load,omitempty"`
}

// MachineLoad is a reading that is a few seconds old. A figure that the system does not provide is
// -1. Only Linux provides the use of processors and memory.
type MachineLoad struct {
	Host string `json:"host"`
	CPUs int    `json:"cpus"`
	// CPUPercent is the share of all processors that is working. OwnCPUPercent is the part of the
	// broker's process.
	CPUPercent    int `json:"cpuPercent"`
	OwnCPUPercent int `json:"ownCpuPercent"`
	// MemoryBytes is the machine's memory, or the lower limit of the broker's container or service.
	// Under such a limit, MemoryUsedBytes is OwnMemoryBytes, the resident memory of the process.
	MemoryBytes     int64 `json:"memoryBytes"`
	MemoryUsedBytes int64 `json:"memoryUsedBytes"`
	OwnMemoryBytes  int64 `json:"ownMemoryBytes"`
	// DiskBytes and DiskFreeBytes describe the file system of the store. If the store is in a
	// database, they describe that of the temp store.
	DiskBytes     int64 `json:"diskBytes"`
	DiskFreeBytes int64 `json:"diskFreeBytes"`
}
