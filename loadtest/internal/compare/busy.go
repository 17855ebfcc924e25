package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Both scripts count a job, and store it in a new key. They differ only in who names that key.
const (
	undeclaredScript = `local id = redis.call('INCR', KEYS[1]) redis.call('SET', ARGV[2] .. id, ARGV[1]) return id`
	declaredScript   = `local id = redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], ARGV[1]) return id`
	jobPrefix        = "job:"
)

// busyKeys are the few keys that all callers of a load change. They exist only during a turn.
// The callers connect to a node that is the primary of none of them.
type busyKeys struct {
	// first and neighbor are in one partition. The primary of distant is another node.
	first, neighbor, distant string
}

// newBusyKeys chooses keys whose primaries are not the server at callersAddr.
func newBusyKeys(r routes, callersAddr string) (busyKeys, error) {
	others := slices.DeleteFunc(slices.Clone(r.addrs), func(addr string) bool { return addr == callersAddr })
	if len(others) < 2 {
		return busyKeys{}, errors.New("busy keys need a primary on each of the three nodes: use --env PARTITION_COUNT=3 or more")
	}
	tag := r.tagOn(others[0])
	return busyKeys{first: tag + ":a", neighbor: tag + ":b", distant: r.tagOn(others[1]) + ":b"}, nil
}

// tagOn returns a hash tag whose primary is addr, which must be an address of r.
func (r routes) tagOn(addr string) string {
	for i := 0; ; i++ {
		if tag := fmt.Sprintf("{busy%d}", i); r.addrs[r.of(tag)] == addr {
			return tag
		}
	}
}

// counters returns the keys that each operation of a command increments.
func (b busyKeys) counters(cmd command) []string {
	switch cmd {
	case multiAcross:
		return []string{b.first, b.distant}
	case multiWithin:
		return []string{b.first, b.neighbor}
	default:
		return []string{b.first}
	}
}

// callerFactory returns a function that creates one caller of a command on busy keys.
func (b busyKeys) callerFactory(ctx context.Context, cmd command, s *servers, keys *keySpace) func() (caller, error) {
	var lastJob atomic.Int64
	return func() (caller, error) {
		c, err := s.dial(ctx, s.redisAddr)
		switch {
		case err != nil:
			return nil, err
		case cmd == undeclaredKey:
			return undeclaredCaller(c, b.first, keys.newValueBuffer())
		case cmd == declaredKey:
			return declaredCaller(c, b.first, keys.newValueBuffer(), &lastJob)
		default:
			return incrementsCaller(c, b.counters(cmd)), nil
		}
	}
}

// incrementsCaller increments all counters in one MULTI.
func incrementsCaller(c *conn, counters []string) caller {
	return func() (int, error) {
		c.queue("MULTI")
		for _, key := range counters {
			c.queue("INCR", key)
		}
		c.queue("EXEC")
		return 1, c.exec(len(counters))
	}
}

// undeclaredCaller adds jobs whose keys the script derives from the counter.
func undeclaredCaller(c *conn, counter string, values valueBuffer) (caller, error) {
	digest, err := c.loadScript(undeclaredScript)
	return func() (int, error) {
		_, err := c.do("EVALSHA", digest, "1", counter, string(values.of("")), jobPrefix)
		return 1, err
	}, err
}

// declaredCaller adds jobs whose keys it derives from lastJob, which all callers share.
func declaredCaller(c *conn, counter string, values valueBuffer, lastJob *atomic.Int64) (caller, error) {
	digest, err := c.loadScript(declaredScript)
	return func() (int, error) {
		job := jobKey(int(lastJob.Add(1)))
		_, err := c.do("EVALSHA", digest, "2", counter, job, string(values.of("")))
		return 1, err
	}, err
}

func jobKey(id int) string { return jobPrefix + strconv.Itoa(id) }

// audit deletes the keys that a turn has written. It returns an error unless each
// acknowledged operation took effect once, and each failed one completely or not at all.
func (b busyKeys) audit(c *conn, cmd command, t timing.Result) error {
	var counts []int
	for _, key := range b.counters(cmd) {
		count, err := c.number("GETDEL", key)
		if err != nil {
			return err
		}
		counts = append(counts, count)
	}
	sent := t.Acknowledged + t.Failed
	if cmd.runsScript() {
		jobs, err := deleteJobs(c, sent)
		if err != nil {
			return err
		}
		counts = append(counts, jobs)
	}
	if counts[0] != counts[1] || counts[0] < t.Acknowledged || counts[0] > sent {
		return fmt.Errorf("the busy keys count %d and %d operations, but %d were acknowledged and %d failed", counts[0], counts[1], t.Acknowledged, t.Failed)
	}
	return nil
}

// deleteJobs deletes the jobs from 1 to last, and returns how many of them existed.
func deleteJobs(c *conn, last int) (int, error) {
	total := 0
	for first := 1; first <= last; first += keysAtOnce {
		words := []string{"DEL"}
		for id := first; id < first+keysAtOnce; id++ {
			words = append(words, jobKey(id))
		}
		deleted, err := c.number(words...)
		if err != nil {
			return 0, err
		}
		total += deleted
	}
	return total, nil
}
