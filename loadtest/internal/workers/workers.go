// Package workers runs a producer and a worker of a real library for job queues, also as a demo under
// faults (demo.go).
//
// Each library has one small program. As a producer, it reads job numbers from its standard
// input, and enqueues them. Both roles write lines such as "ran 7" to the named pipe in
// EVENTS, with the events queued, failed and ran. So counting jobs puts no load on the store.
package workers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// ErrNotQueued is returned if the library has raised an error for a job. The job may still run.
var ErrNotQueued = errors.New("the library has failed to enqueue a job")

// Options configure a [Queue].
type Options struct {
	Library Installed
	// Addr is the Redis port of the store.
	Addr string
	// JobTime is how long each job sleeps.
	JobTime time.Duration
	// Dir receives the program and its logs.
	Dir string
}

// Queue is a running producer with a worker. Its methods may be called concurrently, except
// for ReplaceWorker and Close.
type Queue struct {
	options          Options
	producer, worker *localcluster.Program
	events           *os.File
	reader           sync.WaitGroup
	// broken ends when a program has ended by itself, or the queue is closed.
	broken context.Context
	fail   context.CancelCauseFunc
	// unwatchWorker keeps the end of the current worker from breaking the queue.
	unwatchWorker context.CancelFunc

	mu sync.Mutex
	// jobs has each job at the index of its number.
	jobs []*job
}

// job is what the programs have reported about one number.
type job struct {
	// answered is closed when the producer has returned, and ran after the first run.
	answered, ran chan struct{}
	queued        bool
	runs          int
}

// Start starts both programs, and waits until a first job has run. The caller must Close the queue.
func Start(ctx context.Context, o Options) (*Queue, error) {
	q := &Queue{options: o}
	q.broken, q.fail = context.WithCancelCause(context.Background())
	err := q.start()
	if err == nil {
		err = q.Run(ctx)
	}
	if err != nil {
		q.Close()
		return nil, fmt.Errorf("start %s: %w", o.Library.Name, err)
	}
	return q, nil
}

func (q *Queue) start() error {
	var err error
	if q.options.Dir, err = filepath.Abs(q.options.Dir); err != nil {
		return err
	}
	library := q.options.Library
	if err := os.MkdirAll(q.options.Dir, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(q.path(library.file), library.program, 0o644); err != nil {
		return err
	}
	if err := syscall.Mkfifo(q.path("events"), 0o600); err != nil {
		return fmt.Errorf("create a named pipe: %w", err)
	}
	// As a writer too, this process neither waits for the programs nor sees the pipe end.
	if q.events, err = os.OpenFile(q.path("events"), os.O_RDWR, 0); err != nil {
		return err
	}
	q.reader.Go(q.readEvents)
	if q.producer, err = q.launch(q.broken, "producer", q.path(library.file), "producer"); err != nil {
		return err
	}
	return q.startWorker()
}

func (q *Queue) path(name string) string { return filepath.Join(q.options.Dir, name) }

func (q *Queue) startWorker() (err error) {
	var watching context.Context
	watching, q.unwatchWorker = context.WithCancel(q.broken)
	library := q.options.Library
	q.worker, err = q.launch(watching, "worker", library.workerArgs(q.path(library.file))...)
	return err
}

// launch starts the interpreter. If that ends before watching does, the queue is broken.
func (q *Queue) launch(watching context.Context, role string, args ...string) (*localcluster.Program, error) {
	env := append(os.Environ(),
		"REDIS_URL=redis://"+q.options.Addr,
		// Otherwise the libraries would prefer these, and use another server.
		"REDIS_PROVIDER=REDIS_URL", "CELERY_BROKER_URL=", "CELERY_BROKER_READ_URL=", "CELERY_BROKER_WRITE_URL=", "CELERY_RESULT_BACKEND=",
		"EVENTS="+q.path("events"),
		fmt.Sprintf("JOB_SECONDS=%f", q.options.JobTime.Seconds()),
	)
	command := append([]string{q.options.Library.path}, args...)
	program, err := localcluster.StartProgram(command, env, q.path(role+".log"))
	if err != nil {
		return nil, err
	}
	go func() {
		<-program.Done()
		if watching.Err() == nil {
			q.fail(program.Died())
		}
	}()
	return program, nil
}

func (q *Queue) readEvents() {
	for lines := bufio.NewScanner(q.events); lines.Scan(); {
		if err := q.record(lines.Text()); err != nil {
			q.fail(err)
		}
	}
}

// record applies one line of a program.
func (q *Queue) record(line string) error {
	var event string
	var number int
	_, err := fmt.Sscan(line, &event, &number)
	q.mu.Lock()
	defer q.mu.Unlock()
	if err != nil || number < 0 || number >= len(q.jobs) {
		return fmt.Errorf("a program reports %q, and no such job was sent", line)
	}
	j := q.jobs[number]
	if event != "ran" {
		j.queued = event == "queued"
		close(j.answered)
		return nil
	}
	j.runs++
	if j.runs == 1 {
		close(j.ran)
	}
	return nil
}

// Enqueue adds a new job, and waits until the library has returned.
func (q *Queue) Enqueue(ctx context.Context) error {
	_, err := q.enqueue(ctx)
	return err
}

// Run adds a new job, and waits until it has run.
func (q *Queue) Run(ctx context.Context) error {
	j, err := q.enqueue(ctx)
	if err != nil {
		return err
	}
	return q.await(ctx, j.ran)
}

func (q *Queue) enqueue(ctx context.Context) (*job, error) {
	j := &job{answered: make(chan struct{}), ran: make(chan struct{})}
	q.mu.Lock()
	number := len(q.jobs)
	q.jobs = append(q.jobs, j)
	q.mu.Unlock()
	_, _ = fmt.Fprintln(q.producer.Stdin, number) // if the producer has ended, await says why
	if err := q.await(ctx, j.answered); err != nil {
		return nil, err
	}
	if !j.queued {
		return nil, fmt.Errorf("%w: see %s", ErrNotQueued, q.path("producer.log"))
	}
	return j, nil
}

func (q *Queue) await(ctx context.Context, event <-chan struct{}) error {
	select {
	case <-event:
		return nil
	case <-q.broken.Done():
		return context.Cause(q.broken)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Tally is what has become of the jobs, without the one of [Start].
type Tally struct {
	// Acknowledged is the number of jobs that the library has enqueued, and Failed the number for
	// which it has raised an error.
	Acknowledged, Failed int
	// Missing is the number of acknowledged jobs that have not run.
	Missing int
	// Repeated is the number of jobs that have run more than once.
	Repeated int
}

// Tally counts the jobs so far.
func (q *Queue) Tally() Tally {
	q.mu.Lock()
	defer q.mu.Unlock()
	var t Tally
	for _, j := range q.jobs[1:] {
		select {
		case <-j.answered:
			t.count(j)
		default:
		}
	}
	return t
}

func (t *Tally) count(j *job) {
	if j.runs > 1 {
		t.Repeated++
	}
	if !j.queued {
		t.Failed++
		return
	}
	t.Acknowledged++
	if j.runs == 0 {
		t.Missing++
	}
}

// ReplaceWorker kills the worker with SIGKILL, and starts a new one.
func (q *Queue) ReplaceWorker() error {
	q.unwatchWorker()
	q.worker.Close()
	return q.startWorker()
}

// Close kills both programs.
func (q *Queue) Close() {
	q.fail(errors.New("the queue is closed"))
	for _, program := range []*localcluster.Program{q.producer, q.worker} {
		if program != nil {
			program.Close()
		}
	}
	if q.events != nil {
		_ = q.events.Close() // a pipe has nothing to flush
	}
	q.reader.Wait()
}
