package main

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// verdict is the last line of a command's output. The exit code alone chooses between PASS and
// FAIL, so the two always agree.
type verdict struct {
	// success is the reason to print if the command exits with 0. It stays empty if the command
	// tests nothing, as with --help.
	success string
}

// write prints the verdict for a command that returned err and exits with code.
func (v *verdict) write(w io.Writer, code int, err error) {
	switch {
	case code != exitOK:
		fmt.Fprintf(w, "\nFAIL: %s\n", failureReason(code, err))
	case v.success != "":
		fmt.Fprintf(w, "\nPASS: %s\n", v.success)
	}
}

// failureReason returns one line that explains an exit code other than 0.
func failureReason(code int, err error) string {
	if code == exitInterrupted {
		return "interrupted before completion"
	}
	reason := err.Error()
	if failed, ok := errors.AsType[*checksError](err); ok {
		reason = failed.report.Reason()
	}
	firstLine, _, _ := strings.Cut(reason, "\n")
	return strings.TrimSuffix(firstLine, ":")
}

// checksError is returned when a report has failed checks. Its message only names them, because
// the verdict follows with the details.
type checksError struct{ report *workload.Report }

func (e *checksError) Error() string {
	var labels []string
	for _, c := range e.report.Checks {
		if !c.Passed {
			labels = append(labels, c.Label)
		}
	}
	return "failed checks: " + strings.Join(labels, ", ")
}

// verdictError returns nil if all checks of a load passed. Otherwise the error has the exit code.
func verdictError(r *workload.Report) error {
	switch {
	case r.Load.Verdict() == workload.Interrupted:
		return &exitError{exitInterrupted, errors.New("interrupted")}
	case r.Load.Verdict() == workload.Undecided:
		return &exitError{exitUnavailable, &checksError{r}}
	case !r.Passed():
		return &exitError{exitFailed, &checksError{r}}
	default:
		return nil
	}
}
