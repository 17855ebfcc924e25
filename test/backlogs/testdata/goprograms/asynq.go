package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/hibiken/asynq"
)

// This file uses the real asynq with its default settings. The backlog: SIZE scheduled tasks are obsolete.
// An operator looks at the queue and deletes them, which is one script. Then a server runs the other tasks.

var asynqRedis = asynq.RedisClientOpt{Addr: addr}

// enqueue adds n tasks, whose payloads are their numbers.
func enqueue(n int, options ...asynq.Option) {
	client := asynq.NewClient(asynqRedis)
	concurrently(n, func(i int) error {
		_, err := client.Enqueue(asynq.NewTask("numbered", []byte(strconv.Itoa(i))), options...)
		return err
	})
}

func fillAsynq() {
	enqueue(size, asynq.ProcessIn(24*time.Hour))
	enqueue(fewJobs)
	info := must(asynq.NewInspector(asynqRedis).GetQueueInfo("default"))
	expect("tasks in the queue", info.Size, size+fewJobs)
	if info.MemoryUsage < int64(info.Size) {
		check(fmt.Errorf("%d tasks use %d bytes", info.Size, info.MemoryUsage))
	}
}

func workAsynq() {
	inspector := asynq.NewInspector(asynqRedis)
	timed("DeleteAllScheduledTasks", func() { must(inspector.DeleteAllScheduledTasks("default")) })

	server := asynq.NewServer(asynqRedis, asynq.Config{LogLevel: asynq.WarnLevel})
	check(server.Run(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		record(string(task.Payload()))
		return nil
	})))
}

func checkAsynq() {
	expect("tasks in the queue", must(asynq.NewInspector(asynqRedis).GetQueueInfo("default")).Size, 0)
	expect("keys of tasks", len(must(rdb.Keys(ctx, "asynq:{default}:t:*").Result())), 0)
}

// inspectAsynq moves all tasks of a queue from state to state, and deletes the queue.
func inspectAsynq() {
	const queue = "inspected"
	enqueue(size, asynq.Queue(queue), asynq.ProcessIn(24*time.Hour))
	inspector := asynq.NewInspector(asynqRedis)
	timed(fmt.Sprintf("RunAllScheduledTasks of %d", size), func() {
		expect("tasks that were made pending", must(inspector.RunAllScheduledTasks(queue)), size)
	})
	timed("ListPendingTasks", func() {
		expect("listed tasks", len(must(inspector.ListPendingTasks(queue, asynq.PageSize(size)))), size)
	})
	timed("ArchiveAllPendingTasks", func() {
		expect("archived tasks", must(inspector.ArchiveAllPendingTasks(queue)), size)
	})
	timed("DeleteQueue", func() { check(inspector.DeleteQueue(queue, true)) })
	expect("archives", must(rdb.Exists(ctx, "asynq:{inspected}:archived").Result()), 0)
}

// aggregateAsynq lets a server combine one large group of tasks into one task.
func aggregateAsynq() {
	const queue = "grouped"
	enqueue(size, asynq.Queue(queue), asynq.Group("digest"))
	server := asynq.NewServer(asynqRedis, asynq.Config{
		Queues:           map[string]int{queue: 1},
		LogLevel:         asynq.WarnLevel,
		GroupGracePeriod: time.Second,
		GroupAggregator: asynq.GroupAggregatorFunc(func(_ string, tasks []*asynq.Task) *asynq.Task {
			return asynq.NewTask("digest", []byte(strconv.Itoa(len(tasks))))
		}),
	})
	combined := make(chan int, 1)
	timed(fmt.Sprintf("aggregating %d tasks", size), func() {
		check(server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			combined <- must(strconv.Atoi(string(task.Payload())))
			return nil
		})))
		expect("tasks in the digest", <-combined, size)
		server.Shutdown() // it waits until the tasks of the group are deleted
	})
	expect("keys of tasks", len(must(rdb.Keys(ctx, "asynq:{grouped}:t:*").Result())), 0)
}
