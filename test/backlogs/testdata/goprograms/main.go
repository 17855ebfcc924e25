// Command goprograms is the program of package backlogs that uses asynq.
//
//	goprograms STEP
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

var steps = map[string]func(){
	"fill": fillAsynq, "work": workAsynq, "check": checkAsynq, "inspect": inspectAsynq, "aggregate": aggregateAsynq,
}

// fewJobs is the number of jobs that run if the backlog itself consists of none that could.
const fewJobs = 100

var (
	ctx  = context.Background()
	addr = net.JoinHostPort(os.Getenv("HOST"), os.Getenv("PORT"))
	size = must(strconv.Atoi(os.Getenv("SIZE")))
	// rdb checks what asynq has left in the store. It has no timeout.
	rdb = redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, ReadTimeout: -1, WriteTimeout: -1, MaxRetries: -1})
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 || steps[os.Args[1]] == nil {
		log.Fatalf("there is no step %v", os.Args[1:])
	}
	steps[os.Args[1]]()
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
