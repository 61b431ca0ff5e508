package operate

import "time"

// MaxReportCPU limits ReportQuery.CPU.
const MaxReportCPU = time.Minute

// ReportQuery asks for one process's part of the archive of hopwire report.
type ReportQuery struct {
	CPU    time.Duration // the length of the CPU profile; 0 is none
	Member string        // the address of a member of the group; "" for the broker that is asked
}

// Report is the answer to a ReportQuery.
type Report struct {
	Files []ReportFile `json:"files"`
}

// ReportFile is a file of a Report, or the reason why it is missing.
type ReportFile struct {
	Name  string `json:"name"`
	Data  []byte `json:"data,omitempty"`
	Error string `json:"error,omitempty"`
}
