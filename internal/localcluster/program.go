package localcluster

import (
	"fmt"
	"io"
	"os/exec"
)

// Program is a client program of a store, such as a worker of a job queue.
type Program struct {
	processes
	// Stdin is the standard input of the program.
	Stdin   io.Writer
	logFile string
}

// StartProgram starts a command with exactly the given environment. Its output goes to
// logFile. The caller must Close it, which also kills its children.
func StartProgram(command, env []string, logFile string) (*Program, error) {
	program := &Program{logFile: logFile}
	p, err := startProcess(command, env, logFile, func(cmd *exec.Cmd) (err error) {
		if program.Stdin, err = cmd.StdinPipe(); err != nil {
			return err
		}
		return cmd.Start()
	})
	if err != nil {
		return nil, err
	}
	program.processes = processes{p}
	return program, nil
}

// Done is closed when the program has ended.
func (p *Program) Done() <-chan struct{} { return p.processes[0].done }

// Died returns an error with the last output of a program that should not have ended.
func (p *Program) Died() error {
	return fmt.Errorf("a program ended by itself; the end of %s:\n%s", p.logFile, tail(p.logFile))
}
