package golden

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/kit/testdisk"
)

// The first protocol versions whose releases have each feature.
const (
	withUsers         = 1 // also locks and backups
	withTransactions  = 2 // also databases, objects, and users in backups
	withLargeRequests = 4
	withDB            = 5
)

const expectedFile = "expected.json"

// archive names one file of golden data.
type archive struct {
	release release.Release
	name    string
}

func (a archive) path() string { return filepath.Join("testdata", a.release.Number, a.name+".tar.zst") }

// eachArchive runs a parallel subtest with one archive of each release since a protocol version.
// It fails if a release lacks that archive.
func eachArchive(t *testing.T, name string, since int, test func(*testing.T, archive)) {
	for _, r := range release.All {
		if r.Protocol < since {
			continue
		}
		t.Run(r.Number+"/"+name, func(t *testing.T) {
			t.Parallel()
			test(t, archive{r, name})
		})
	}
}

// unpack extracts the archive into a new directory, and decodes what it must contain into expected.
func (a archive) unpack(t *testing.T, expected any) (dir string) {
	t.Helper()
	dir = testdisk.TempDir(t)
	a.unpackInto(t, dir, expected)
	return dir
}

func (a archive) unpackInto(t *testing.T, dir string, expected any) {
	t.Helper()
	compressed, err := os.ReadFile(a.path())
	if err != nil {
		t.Fatalf("%v: doc.go says how to record the archives of a release", err)
	}
	decoder, err := zstd.NewReader(bytes.NewReader(compressed), zstd.WithDecoderConcurrency(1))
	must(t, "decompress", err)
	defer decoder.Close()
	// The WAL has large files of mostly zeros. Unlike package archive/tar, the program keeps them sparse.
	run(t, decoder, "tar", "-xf", "-", "--no-same-owner", "-C", dir)
	text, err := os.ReadFile(filepath.Join(dir, expectedFile))
	must(t, "read what is expected", err)
	must(t, "decode what is expected", json.Unmarshal(text, expected))
}

// pack writes the archive, with all of a directory but the log output of the nodes.
func (a archive) pack(t *testing.T, dir string, expected any) {
	t.Helper()
	sparse := t.TempDir()
	run(t, nil, "cp", "-a", "--sparse=always", dir+"/.", sparse)
	text, err := json.MarshalIndent(expected, "", "\t")
	must(t, "encode what is expected", err)
	must(t, "write what is expected", os.WriteFile(filepath.Join(sparse, expectedFile), text, 0o600))
	files := run(t, nil, "tar", "-cf", "-", "--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner",
		"--exclude=./node-?.log", "-C", sparse, ".")

	// The window spans several nodes, whose data is nearly equal.
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(32<<20))
	must(t, "compress", err)
	must(t, "create the folder", os.MkdirAll(filepath.Dir(a.path()), 0o755))
	must(t, "write the archive", os.WriteFile(a.path(), encoder.EncodeAll(files, nil), 0o644))
}

// run runs a program, and returns its standard output.
func run(t *testing.T, input io.Reader, program string, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdin = input
	cmd.Stderr = t.Output()
	output, err := cmd.Output()
	must(t, program, err)
	return output
}
