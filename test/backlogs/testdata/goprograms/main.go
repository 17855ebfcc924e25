// Command goprograms has the programs of package backlogs that are written in Go: one that uses asynq,
// and imitations of libraries that neither Debian nor Go's module proxy has.
//
//	goprograms PROGRAM STEP
//
// ../../doc.go describes the environment. Any error ends the process, and the test may start it again.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"
)

var programs = map[string]map[string]func(){
	"asynq":    {"fill": fillAsynq, "work": workAsynq, "check": checkAsynq, "inspect": inspectAsynq, "aggregate": aggregateAsynq},
	"bullmq":   {"fill": fillBull, "work": workBull, "check": checkBull, "drain": drainBull},
	"dramatiq": {"fill": fillDramatiq, "work": workDramatiq, "check": checkDramatiq},
	"replays": {
		"horizon": horizon, "symfony": symfony, "redisson": redisson, "resque": resque, "juicefs": juiceFS,
		"gocraft": gocraft, "gitlab": gitLab, "sentry": sentry, "nextcloud": nextcloud,
	},
}

// fewJobs is the number of jobs that run if the backlog itself consists of none that could.
const fewJobs = 100

var (
	ctx  = context.Background()
	addr = net.JoinHostPort(os.Getenv("HOST"), os.Getenv("PORT"))
	size = must(strconv.Atoi(os.Getenv("SIZE")))
	// rdb is the client of the imitations. Like ioredis and redis-py 4, it has no timeout.
	rdb = redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, ReadTimeout: -1, WriteTimeout: -1, MaxRetries: -1})
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 || programs[os.Args[1]][os.Args[2]] == nil {
		log.Fatalf("there is no step %v", os.Args[1:])
	}
	programs[os.Args[1]][os.Args[2]]()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect[T int | int64](what string, got T, want int) {
	if int(got) != want {
		log.Fatalf("%s: got %d, want %d", what, got, want)
	}
}

// timed prints how long an operation takes.
func timed(what string, operation func()) {
	began := time.Now()
	operation()
	fmt.Printf("%s: %.1f s\n", what, time.Since(began).Seconds())
}

// record appends the number of a job to the ledger.
func record(number string) {
	ledger := must(os.OpenFile(os.Getenv("LEDGER"), os.O_WRONLY|os.O_APPEND, 0))
	must(ledger.WriteString(number + "\n"))
	check(ledger.Close())
}

// concurrently calls do with the numbers 0 to n-1, from several goroutines.
func concurrently(n int, do func(i int) error) {
	var group errgroup.Group
	group.SetLimit(32)
	for i := range n {
		group.Go(func() error { return do(i) })
	}
	check(group.Wait())
}

// inPipelines sends the commands that add queues for the numbers 0 to n-1.
func inPipelines(n int, add func(p redis.Pipeliner, i int)) {
	p := rdb.Pipeline()
	for i := range n {
		add(p, i)
		if p.Len() >= 1000 || i == n-1 {
			must(p.Exec(ctx))
		}
	}
}

// numbered returns the names prefix0 to prefix(n-1).
func numbered(prefix string, n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = prefix + strconv.Itoa(i)
	}
	return names
}
