package inject

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestStartThroughAWrapper(t *testing.T) {
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "env", asked+"=1", os.Args[0])
	cmd.Stdin, cmd.Stdout = strings.NewReader("?"), &out
	if _, err := StartWithClock(cmd, 1, 2*time.Hour); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	var day int64
	_, err := fmt.Fscan(&out, &day)
	if by := time.Until(time.Unix(day, 0)); err != nil || by.Round(time.Hour) != 2*time.Hour {
		t.Errorf("the clock is wrong by %v, %v", by, err)
	}
}
