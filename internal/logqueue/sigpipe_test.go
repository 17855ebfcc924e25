package logqueue

import (
	"os"
	"os/exec"
	"testing"
)

func TestBrokenPipeEndsAProgramOnlyAtItsOwnWrite(t *testing.T) {
	for handling, want := range map[string]string{
		"default": "dropped 2",
		"ignore":  "dropped 2, survived",
		"notify":  "dropped 2, survived",
	} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Close()
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = append(os.Environ(), pipeProgramVariable+"="+handling)
		cmd.Stderr = w
		got, err := cmd.Output()
		_ = w.Close()
		if string(got) != want {
			t.Errorf("%s: got %q and %v, want %q", handling, got, err, want)
		}
	}
}
