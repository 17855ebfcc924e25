package logqueue

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
)

const pipeProgramVariable = "LOGQUEUE_TEST_PROGRAM"

// runPipeProgram logs through a queue and then prints by itself, if a test has started this
// process for that.
func runPipeProgram() {
	handling := os.Getenv(pipeProgramVariable)
	signals := make(chan os.Signal, 1)
	switch handling {
	case "":
		return
	case "ignore":
		signal.Ignore(syscall.SIGPIPE)
	case "notify":
		signal.Notify(signals, syscall.SIGPIPE)
	}
	q := New()
	q.Logger(slog.Default()).Info("default logger")
	q.Logger(slog.New(slog.NewJSONHandler(os.Stderr, nil))).Info("own logger")
	q.Close()
	fmt.Print("dropped ", q.Dropped())
	fmt.Fprintln(os.Stderr, "a line of the program")
	fmt.Print(", survived")
	os.Exit(0)
}

func TestBrokenPipeEndsAProgramOnlyAtItsOwnWrite(t *testing.T) {
	for handling, want := range map[string]string{
		"default": "dropped 2",
		"ignore":  "dropped 2, survived",
		"notify":  "dropped 2, survived",
	} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		_ = r.Close()
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = append(os.Environ(), pipeProgramVariable+"="+handling)
		cmd.Stderr = w
		got, err := cmd.Output()
		_ = w.Close()
		if string(got) != want {
			t.Errorf("%s: got %q and %v, want %q", handling, got, err, want)
		}
	}
}
