// Package realserver runs a redis-server or a PostgreSQL server for a test, for example to compare the
// store's replies with those of Redis.
package realserver

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// Redis is a redis-server on a loopback port. It is killed when the test ends.
type Redis struct {
	// Addr is the address at which the server listens.
	Addr string

	tb   testing.TB
	args []string
	// cmd is nil while the server is not running.
	cmd *exec.Cmd
}

// Path returns the path of redis-server. It skips the test if that is not installed.
func Path(tb testing.TB) string {
	tb.Helper()
	return need.Program(tb, "redis-server")
}

// StartRedis starts a server that saves no data by itself, and waits until it listens. The settings are more
// arguments, such as "--requirepass", "secret".
func StartRedis(tb testing.TB, settings ...string) *Redis {
	tb.Helper()
	return StartWithSnapshots(tb, append([]string{"--save", ""}, settings...)...)
}

// StartWithSnapshots is like [StartRedis], but leaves the persistence of Redis at its defaults.
func StartWithSnapshots(tb testing.TB, settings ...string) *Redis {
	tb.Helper()
	s := &Redis{tb: tb, Addr: freeport.Addr(tb)}
	s.args = append([]string{Path(tb), "--bind", "127.0.0.1", "--port", portOf(s.Addr), "--dir", tb.TempDir()}, settings...)
	tb.Cleanup(s.Kill)
	s.Restart()
	return s
}

// ClusterSettings returns the settings for a member of a Redis Cluster.
func ClusterSettings(tb testing.TB) []string {
	tb.Helper()
	return []string{"--cluster-enabled", "yes", "--cluster-port", portOf(freeport.Addr(tb))}
}

func portOf(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

// Restart kills the server if it runs, starts it with its saved data, and waits until it listens.
func (s *Redis) Restart() {
	s.tb.Helper()
	s.Kill()
	cmd := exec.Command(s.args[0], s.args[1:]...)
	cmd.Env = []string{"LC_ALL=C"} // the locale decides how Redis compares strings
	cmd.Stderr = s.tb.Output()
	if err := cmd.Start(); err != nil {
		s.tb.Fatal(err)
	}
	s.cmd = cmd
	await.NoError(s.tb, "redis-server to listen", func() error {
		conn, err := net.Dial("tcp", s.Addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// Kill kills the server if it runs, and waits until it has ended.
func (s *Redis) Kill() {
	if s.cmd == nil {
		return
	}
	_ = s.cmd.Process.Kill() // it may have ended by itself
	_ = s.cmd.Wait()
	s.cmd = nil
}

// Signal sends a signal to the running server.
func (s *Redis) Signal(signal os.Signal) error { return s.cmd.Process.Signal(signal) }
