package backlogs

import (
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	django = program{"python3", "django_cache.py", "python3-django-redis python3-channels-redis"}
	rails  = program{"ruby", "rails_cache.rb", "ruby-activesupport ruby-redis"}
)

// bulkOperations are further requests that grow with the data. Each is one step, which creates its data,
// runs the operation, and checks the result. unit is a tenth of the size in make campaigns SUITE=backlogs.
var bulkOperations = []struct {
	name    string
	program program
	step    string
	unit    int
}{
	{"Laravel bulk and clear", laravel, "bulk", 1000},
	{"Laravel cache", laravel, "cache", 2000},
	{"RQ enqueue_many and empty", rq, "empty", 1000},
	{"Sidekiq push_bulk and clear", sidekiq, "bulk", 10_000},
	{"django-redis", django, "cache", 3000},
	{"channels_redis", django, "group", 500},
	{"Rails", rails, "cache", 2000},
	{"asynq inspector", asynq, "inspect", 1000},
	{"asynq aggregation", asynq, "aggregate", 500},
}

func TestBulkOperations(t *testing.T) {
	need.FullSpeed(t)
	if !*all {
		t.Skip("make campaigns SUITE=backlogs runs them")
	}
	s := startStore(t)
	_, addr := s.place(t, t.Context(), "any key")
	for _, o := range bulkOperations {
		t.Run(o.name, func(t *testing.T) {
			session := newSession(t, o.program.command(t), addr, o.unit**times)
			output, err := session.run(harness.Within(t, *patience), o.step)
			must(t, o.name, err)
			t.Log(output)
		})
	}
}
