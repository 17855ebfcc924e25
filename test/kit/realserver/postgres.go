//go:build unix

package realserver

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// This file runs a PostgreSQL server for a test. It brings no driver.

// nobody is the user and group of the server if the test runs as root, which PostgreSQL refuses.
const nobody = 65534

// Postgres is a running server on loopback. It asks for no password.
type Postgres struct {
	tb         testing.TB
	programs   string
	dir        string
	host, port string
}

// StartPostgres starts a server that ends with the test. Without PostgreSQL, it skips the test.
func StartPostgres(tb testing.TB) *Postgres {
	tb.Helper()
	s := &Postgres{tb: tb, programs: programs(tb)}
	var err error
	s.host, s.port, err = net.SplitHostPort(freeport.Addr(tb))
	s.must(err)
	s.dir, err = os.MkdirTemp("", "postgres") //nolint:usetesting // another user cannot enter tb.TempDir
	s.must(err)
	tb.Cleanup(func() { s.must(os.RemoveAll(s.dir)) })
	if os.Getuid() == 0 {
		s.must(os.Chown(s.dir, nobody, nobody))
	}
	s.run("initdb", "--pgdata", s.dir, "--username", "postgres", "--auth", "trust", "--no-sync", "--no-locale")

	server := s.command("postgres", "-D", s.dir, "-h", s.host, "-p", s.port, "-k", "", "-c", "fsync=off")
	server.Stderr = tb.Output()
	s.must(server.Start())
	tb.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGINT) // it may have ended
		_ = server.Wait()
	})
	await.NoError(tb, "PostgreSQL to start", func() error {
		return s.command("pg_isready", "--dbname", s.url("postgres")).Run()
	})
	return s
}

// NewDatabase creates an empty database, and returns its URL.
func (s *Postgres) NewDatabase(name string) string {
	s.tb.Helper()
	s.run("createdb", "--maintenance-db", s.url("postgres"), name)
	return s.url(name)
}

// DropDatabase deletes a database, and ends its connections.
func (s *Postgres) DropDatabase(name string) {
	s.tb.Helper()
	s.run("dropdb", "--maintenance-db", s.url("postgres"), "--force", name)
}

func (s *Postgres) url(database string) string {
	return "postgres://postgres@" + net.JoinHostPort(s.host, s.port) + "/" + database + "?sslmode=disable"
}

// programs returns the directory of PostgreSQL's programs. Debian keeps it out of PATH.
func programs(tb testing.TB) string {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is valid
	if len(found) > 0 {
		return filepath.Dir(found[0])
	}
	initdb, err := exec.LookPath("initdb")
	if err != nil {
		need.Missing(tb, "PostgreSQL is not installed")
	}
	return filepath.Dir(initdb)
}

func (s *Postgres) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.programs, program), args...)
	cmd.Dir = s.dir
	if os.Getuid() == 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	return cmd
}

func (s *Postgres) run(program string, args ...string) {
	s.tb.Helper()
	if out, err := s.command(program, args...).CombinedOutput(); err != nil {
		s.tb.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func (s *Postgres) must(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}
