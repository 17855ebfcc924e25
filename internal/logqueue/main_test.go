package logqueue

import (
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	runPipeProgram()
	goleak.VerifyTestMain(m)
}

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
