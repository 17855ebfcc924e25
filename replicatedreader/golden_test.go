package replicatedreader_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/replicatedreader"
)

// Account and ledger are the state machine that wrote the archives in testdata.
type Account struct {
	Balance  int
	Bookings int
	Updated  time.Time
}

type ledger map[string]Account

func newLedger() ledger { return ledger{} }

// Apply books an amount, and ignores the zero bytes that follow it.
func (l ledger) Apply(c replicatedreader.Command) ([]byte, error) {
	amount, err := strconv.Atoi(strings.TrimRight(string(c.Data), "\x00"))
	if err != nil {
		return nil, err
	}
	account := l[c.Key]
	if account.Balance+amount < 0 {
		return nil, errors.New("insufficient funds")
	}
	account.Balance += amount
	account.Bookings++
	account.Updated = c.Time
	l[c.Key] = account
	return json.Marshal(account)
}

func (l ledger) Restore(r io.Reader) error { return gob.NewDecoder(r).Decode(&l) }

var releases = []string{"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// golden is an extracted archive.
type golden struct {
	t    *testing.T
	root string
	// dirs are the data directories of node-1 to node-3.
	dirs    []string
	clients map[string]struct {
		Acknowledged Account
		InDoubt      int
	}
}

func extract(t *testing.T, name string) *golden {
	t.Helper()
	g := &golden{t: t, root: t.TempDir()}
	compressed, err := os.ReadFile(filepath.Join("testdata", name+".tar.gz"))
	must(t, err)
	plain, err := gzip.NewReader(bytes.NewReader(compressed))
	must(t, err)
	archive := tar.NewReader(plain)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		path := filepath.Join(g.root, header.Name)
		if header.Typeflag == tar.TypeDir {
			must(t, os.Mkdir(path, 0o700))
		} else {
			writeSparse(t, path, archive, header.Size)
		}
	}
	for _, node := range []string{"node-1", "node-2", "node-3"} {
		g.dirs = append(g.dirs, filepath.Join(g.root, node))
	}
	text, err := os.ReadFile(filepath.Join(g.root, "accounts.json"))
	must(t, err)
	must(t, json.Unmarshal(text, &g.clients))
	return g
}

// writeSparse skips blocks of zeros, which make up most of a WAL.
func writeSparse(t *testing.T, path string, content io.Reader, size int64) {
	t.Helper()
	const blockBytes = 32 << 10
	f, err := os.Create(path)
	must(t, err)
	buffer := make([]byte, blockBytes)
	zeros := make([]byte, blockBytes)
	for offset := int64(0); offset < size; offset += blockBytes {
		block := buffer[:min(blockBytes, size-offset)]
		_, err := io.ReadFull(content, block)
		must(t, err)
		if !bytes.Equal(block, zeros[:len(block)]) {
			_, err = f.WriteAt(block, offset)
			must(t, err)
		}
	}
	must(t, errors.Join(f.Truncate(size), f.Close()))
}

// files returns the paths that match a pattern, which must match some.
func (g *golden) files(pattern string) []string {
	g.t.Helper()
	found, err := filepath.Glob(filepath.Join(g.root, pattern))
	if err != nil || len(found) == 0 {
		g.t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return found
}

// expect checks that each account has exactly its acknowledged bookings, and at most the one in doubt.
func (g *golden) expect(got ledger) {
	g.t.Helper()
	if len(got) != len(g.clients) {
		g.t.Errorf("%d accounts, want %d", len(got), len(g.clients))
	}
	for name, client := range g.clients {
		account := got[name]
		want := client.Acknowledged
		if client.InDoubt > 0 && account.Bookings > want.Bookings && !account.Updated.Before(want.Updated) {
			want = Account{Balance: want.Balance + client.InDoubt, Bookings: want.Bookings + 1, Updated: account.Updated}
		}
		if account != want {
			g.t.Errorf("%s is %+v, want %+v", name, account, want)
		}
	}
}

// readAll returns the accounts of all partitions.
func readAll(dirs ...string) (ledger, error) {
	all := ledger{}
	err := replicatedreader.Read(dirs, newLedger, func(_ int, l ledger) error {
		maps.Copy(all, l)
		return nil
	})
	return all, err
}

func (g *golden) expectRead(dirs ...string) ledger {
	g.t.Helper()
	all, err := readAll(dirs...)
	must(g.t, err)
	g.expect(all)
	return all
}

func (g *golden) expectError(want string, dirs ...string) {
	g.t.Helper()
	if _, err := readAll(dirs...); err == nil || !strings.Contains(err.Error(), want) {
		g.t.Errorf("Read returns %v, want an error with %q", err, want)
	}
}
