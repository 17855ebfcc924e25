package campaign

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

// This file takes backups of a cluster with kvctl while clients transfer amounts
// between accounts. It checks that no backup contains half a transfer.

const (
	// The pause after a backup is as long as the backup, within these bounds. So
	// backups leave the machine to the load, and still meet many faults.
	shortestRest = time.Second
	longestRest  = 3 * time.Second
)

// BackupSeries is a sequence of backups of one cluster, and their results. It is not safe for
// concurrent use.
type BackupSeries struct {
	// Kvctl is the path of the program.
	Kvctl string `json:"-"`
	// Endpoints returns the current HTTP addresses of the nodes.
	Endpoints func() []string `json:"-"`
	// Dir receives the backups. Only the first one with a finding stays.
	Dir string `json:"-"`

	// Complete is the number of backups that were checked. Banks is the number of banks in all
	// of them.
	Complete int `json:"complete"`
	Banks    int `json:"banks"`
	// Failed is the number of backups that kvctl has reported as incomplete, as it may during
	// a fault. LastFailure is what it printed.
	Failed      int             `json:"failed"`
	LastFailure string          `json:"last_failure,omitempty"`
	Findings    []check.Finding `json:"findings,omitempty"`

	// continues is set while an incomplete backup waits for its second attempt.
	continues bool
}

// Run takes one backup after the other until ctx ends.
func (s *BackupSeries) Run(ctx context.Context) {
	for rest := shortestRest; ; {
		if sleep.For(ctx, rest) != nil {
			return
		}
		began := time.Now()
		s.Take(ctx)
		rest = min(max(time.Since(began), shortestRest), longestRest)
	}
}

// Take takes one backup and checks it. If that fails, the next call continues the backup,
// as an operator would. The call after that begins a new one.
func (s *BackupSeries) Take(ctx context.Context) {
	dir := filepath.Join(s.Dir, fmt.Sprint("backup-", s.Complete+1))
	cmd := exec.CommandContext(ctx, s.Kvctl, "backup", dir, "--endpoints", strings.Join(s.Endpoints(), ","))
	if s.continues {
		cmd.Args = append(cmd.Args, "--continue")
	}
	cmd.Env = []string{} // the login of the user is for another cluster
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	err := cmd.Run()
	s.continues = err != nil && !s.continues && ctx.Err() == nil
	keep := s.continues
	if err == nil {
		found := s.check(dir)
		keep = len(found) > 0 && len(s.Findings) == 0
		s.Findings = append(s.Findings, found...)
	} else if ctx.Err() == nil {
		s.Failed++
		s.LastFailure = fmt.Sprintf("%v: %s", err, lastLine(stderr.String()))
	}
	if !keep {
		_ = os.RemoveAll(dir) // what remains only takes space
	}
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, '\n')+1:]
}

// check returns the findings in a backup that kvctl has reported as complete.
func (s *BackupSeries) check(dir string) []check.Finding {
	s.Complete++
	banks, err := ReadBackup(dir)
	if err != nil {
		return []check.Finding{{Kind: check.Corrupt, Unit: dir, Detail: err.Error()}}
	}
	s.Banks += len(banks)
	return banks.Findings(dir)
}

// ReadBackup returns the banks in a backup. It reads the files as docs/operate/backup.md describes them,
// without the code of kvctl.
func ReadBackup(dir string) (check.Banks, error) {
	text, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	if err != nil {
		return nil, err
	}
	var manifest struct{ Files []struct{ Name string } }
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, fmt.Errorf("the manifest: %w", err)
	}
	banks := check.Banks{}
	for _, f := range manifest.Files {
		if err := readFile(filepath.Join(dir, f.Name), banks); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return banks, nil
}

func readFile(path string, banks check.Banks) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	lines, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer lines.Close()
	for records := json.NewDecoder(lines); ; {
		var record struct{ Key, Value string }
		if err := records.Decode(&record); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		banks.Add(record.Key, []byte(record.Value))
	}
}
