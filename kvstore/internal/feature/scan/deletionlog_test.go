package scan

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// logLines receives the lines of a logger.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestAPagedDeletionIsLoggedInFewLinesThatCountEachKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := make(logLines, 1000)
		log := newDeletionLog(slog.New(slog.NewTextHandler(lines, nil)))
		deletion := Deletion{Command: "DELETE", User: "ann", Database: 3, Prefix: "a\nb", End: "\xff"}
		for _, c := range []struct {
			end  func()
			want string
		}{
			{func() { log.record(deletion, api.DeleteAnswer{Deleted: 1}, nil) }, "deleted=199 complete=true"},
			{func() { log.record(deletion, api.DeleteAnswer{Deleted: 1}, io.EOF) }, "deleted=199 complete=false err=EOF"},
			{func() { <-time.After(deletionLogInterval) }, "deleted=198 complete=false"},
			{log.close, "deleted=198 complete=false"},
		} {
			for range 100 {
				log.record(deletion, api.DeleteAnswer{Deleted: 2, Cursor: "more"}, nil)
			}
			c.end()
			synctest.Wait()
			if len(lines) != 2 {
				t.Fatalf("%s: got %d lines, want 2", c.want, len(lines))
			}
			for _, want := range []string{"deleted=2 complete=false", c.want} {
				want = `user=ann db=3 prefix="a\nb" end_base64="/w==" ` + want + "\n"
				if got := <-lines; !strings.HasSuffix(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		}
	})
}
