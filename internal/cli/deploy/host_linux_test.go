package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The script runs as root, and a folder's variables may have any name.
func TestTheServicesVariablesReachOnlyTheCheck(t *testing.T) {
	bin, stage, other := t.TempDir(), t.TempDir(), t.TempDir()
	refuses := "#!/bin/sh\necho \"program is $program\"\nexit 2\n"
	if err := os.WriteFile(filepath.Join(bin, "hopwire"), []byte(refuses), 0o700); err != nil {
		t.Fatal(err)
	}
	var s script
	s.WriteString(hostFunctions + "deploy_stage=$STAGE\n")
	s.call("check_files", "deploy_stage="+other, "program=true", "PATH=/nowhere")
	cmd := exec.CommandContext(t.Context(), "sh")
	cmd.Env = append(os.Environ(), "STAGE="+stage, "PATH="+bin+":"+os.Getenv("PATH"))
	cmd.Stdin = strings.NewReader(s.String())
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "refuses the files: program is true") {
		t.Errorf("the host's own program has not refused the files: %v: %s", err, out)
	}
	if _, err := os.Stat(other); err != nil {
		t.Errorf("a variable has chosen what the script removes: %v", err)
	}
	if _, err := os.Stat(stage); err == nil {
		t.Error("the refused files remain")
	}
}
