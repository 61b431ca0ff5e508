package member

// Machine is the load of a member's machine; see machine.Load. It is shown to operators, and
// decides nothing. Its keys are short, because each report carries it.
type Machine struct {
	Host            string `json:"h"`
	CPUs            int    `json:"n"`
	CPUPercent      int    `json:"c"`
	OwnCPUPercent   int    `json:"oc"`
	MemoryBytes     int64  `json:"m"`
	MemoryUsedBytes int64  `json:"mu"`
	OwnMemoryBytes  int64  `json:"om"`
	DiskBytes       int64  `json:"d"`
	DiskFreeBytes   int64  `json:"df"`
}
