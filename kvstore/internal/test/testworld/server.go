package testworld

import (
	"net"
	"os/exec"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// RunServer runs a program until the test ends, and waits until it listens at addr. It skips
// the test if the program is not installed.
func RunServer(t *testing.T, addr, program string, args ...string) {
	t.Helper()
	need.Program(t, program)
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = t.TempDir(), t.Output()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	await.True(t, program, func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
}
