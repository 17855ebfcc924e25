package replicatedtest

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/replicated"
)

// queue has one command for each mistake.
type queue struct {
	Jobs          map[string]bool
	First, Chosen *int
	pushed        int
	cache         int `replicated:"-"`
}

func (q *queue) Apply(c replicated.Command) ([]byte, error) {
	switch q.cache++; c.Key {
	case "push":
		q.Jobs[string(c.Data)] = true
		return c.Time.MarshalText()
	case "count":
		q.pushed++
	case "peek", "drop":
		for job := range q.Jobs {
			if c.Key == "peek" {
				return []byte(job), nil
			}
			delete(q.Jobs, job)
			break
		}
	case "share":
		q.First = new(1)
		q.Chosen = q.First
	case "raise":
		*q.Chosen++
	case "clear":
		clear(q.Jobs)
		return nil, errors.New("not allowed")
	default:
		return nil, replicated.ErrUnknownCommand
	}
	return nil, nil
}

func (q *queue) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(q) }
func (q *queue) Restore(r io.Reader) error  { return gob.NewDecoder(r).Decode(q) }

type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestCheckNamesTheMistake(t *testing.T) {
	for keys, want := range map[string]string{
		"push misspelt":  "",
		"count":          "queue.pushed is different after Snapshot and Restore",
		"push push peek": "another copy differs: it gives the answer",
		"push push drop": "another copy differs: it has another value in queue.Jobs",
		"push clear":     "Apply changes queue.Jobs and then refuses",
		"raise":          "panicked",
		"share raise":    "a restored copy differs: it has another value in queue.First",
	} {
		var commands []replicated.Command
		for i, key := range strings.Fields(keys) {
			commands = append(commands, replicated.Command{Key: key, Data: fmt.Append(nil, i)})
		}
		r := &recorder{TB: t}
		Check(r, func() *queue { return &queue{Jobs: map[string]bool{}} }, commands...)
		if !strings.Contains(r.failure, want) || (want == "") != (r.failure == "") {
			t.Errorf("%s: got %q, want %q", keys, r.failure, want)
		}
	}
}
