package workers

import (
	"context"
	_ "embed" // for the programs
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

var (
	//go:embed sidekiq_jobs.rb
	sidekiqProgram []byte
	//go:embed celery_jobs.py
	celeryProgram []byte
)

// Library is a library for job queues.
type Library struct {
	Name string
	// QueueKey is the list in which its jobs wait.
	QueueKey string

	interpreter string
	// printVersion are the arguments with which the interpreter prints the version of the library.
	printVersion []string
	// install says how to get the library.
	install string
	file    string
	program []byte
	// workerArgs returns the arguments of the interpreter for a worker.
	workerArgs func(file string) []string
}

// Sidekiq is the Ruby library. A worker has ten threads in version 6, and five later.
var Sidekiq = &Library{
	Name:         "Sidekiq",
	QueueKey:     "queue:default",
	interpreter:  "ruby",
	printVersion: []string{"-e", `require "sidekiq"; puts Sidekiq::VERSION`},
	install:      "apt-get install ruby-sidekiq, or gem install sidekiq",
	file:         "sidekiq_jobs.rb",
	program:      sidekiqProgram,
	workerArgs: func(file string) []string {
		return []string{"-e", `require "sidekiq/cli"; Sidekiq::CLI.instance.parse; Sidekiq::CLI.instance.run`, "--", "--require", file}
	},
}

// Celery is the Python library, with the store as its broker. A worker has a process for each processor.
var Celery = &Library{
	Name:         "Celery",
	QueueKey:     "celery",
	interpreter:  "python3",
	printVersion: []string{"-c", "import celery, redis; print(celery.__version__)"},
	install:      "apt-get install python3-celery python3-redis, or pip install celery[redis]",
	file:         "celery_jobs.py",
	program:      celeryProgram,
	workerArgs:   func(file string) []string { return []string{file} },
}

// Installed is a library that this machine has.
type Installed struct {
	*Library
	Version string
	// path is that of the interpreter.
	path string
}

// Find looks for an interpreter that has the library. It tries the one in PATH, and then the one
// for which the packages of the system are.
func (l *Library) Find(ctx context.Context) (Installed, error) {
	for _, path := range []string{l.interpreter, filepath.Join("/usr/bin", l.interpreter)} {
		if version, err := exec.CommandContext(ctx, path, l.printVersion...).Output(); err == nil {
			return Installed{l, strings.TrimSpace(string(version)), path}, nil
		}
	}
	return Installed{}, fmt.Errorf("%s is not installed: use %s", l.Name, l.install)
}

func (i Installed) String() string { return i.Name + " " + i.Version }
