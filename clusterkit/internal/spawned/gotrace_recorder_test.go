package spawned

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/trace"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func startAndFlush() error {
	r, err := StartTrace(func(TraceGeneration) {})
	if err != nil {
		return err
	}
	defer r.Stop()
	return r.Flush()
}

func TestAnotherReaderThatBlocksCausesAnError(t *testing.T) {
	need.Time(t)
	unread, w := io.Pipe()
	if err := trace.Start(w); err != nil {
		t.Fatal(err)
	}
	defer trace.Stop()
	for range 2 {
		if err := startAndFlush(); !errors.Is(err, errStalled) {
			t.Errorf("got %v", err)
		}
	}
	_ = unread.Close()
	await.NoError(t, "a recorder works again", startAndFlush)
}

func TestAStrayStopCausesAnError(t *testing.T) {
	need.Time(t)
	r, err := StartTrace(func(TraceGeneration) {})
	if err != nil {
		t.Fatal(err)
	}
	trace.Stop()
	if err := r.Flush(); !errors.Is(err, errStalled) {
		t.Errorf("got %v", err)
	}
	r.Stop()
	await.NoError(t, "a recorder works again", startAndFlush)
}

func TestAFlushSurvivesAPauseOfTheProcess(t *testing.T) {
	need.Time(t)
	if _, isChild := os.LookupEnv("PAUSED_CHILD"); isChild {
		time.AfterFunc(3*tick, func() { fmt.Fprintln(os.Stdout, "flushing") })
		if err := errors.Join(startAndFlush(), startAndFlush()); err != nil {
			t.Error(err)
		}
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(child.Environ(), "PAUSED_CHILD=1")
	out, err := child.StdoutPipe()
	if err := errors.Join(err, child.Start()); err != nil {
		t.Fatal(err)
	}
	bufio.NewScanner(out).Scan()
	_ = child.Process.Signal(syscall.SIGSTOP)
	time.AfterFunc(maxTicks*tick+time.Second, func() { _ = child.Process.Signal(syscall.SIGCONT) })
	said, _ := io.ReadAll(out)
	if err := child.Wait(); err != nil {
		t.Errorf("%v: %s", err, said)
	}
}
