package durablefs

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestSpaceCountsFragments(t *testing.T) {
	sharedFolder := unix.Statfs_t{Bsize: 1 << 20, Frsize: 4 << 10, Blocks: 1000, Bfree: 300, Bavail: 200}
	if got, want := spaceIn(&sharedFolder), (Space{Free: 800 << 10, Total: 4000 << 10}); got != want {
		t.Errorf("the space is %+v, want %+v", got, want)
	}
}

// Other tests change the free space meanwhile, so only the size is compared.
func TestSpaceIsTheFigureOfDf(t *testing.T) {
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "df", "-Pk", dir).Output()
	if err != nil {
		t.Skipf("df: %v", err)
	}
	space, err := SpaceOf(dir)
	kib := fmt.Sprintf(" %d ", (space.Total+1023)>>10)
	if err != nil || !strings.Contains(string(out), kib) {
		t.Errorf("the space is %+v, %v, and df prints:\n%s", space, err, out)
	}
}
