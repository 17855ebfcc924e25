package busy

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// samplesPerSecond is about how many keys a node samples. With fewer requests, it counts all.
	samplesPerSecond = 250
	// burstSamples is the number of samples within one second after which the stride doubles.
	burstSamples = 2 * samplesPerSecond
	// maxSampledKeys limits the different keys of one second. Later ones count only for their partitions.
	maxSampledKeys = 2048
)

// sampler counts every nth command, n times. n is the stride, which follows the load.
//
// Invariant: a command is sampled with the probability 1/stride, and then counts stride times. So the
// expected value of each count is the true number, however the stride changes.
type sampler struct {
	partitionOf func(key []byte) (int, error)
	// stride is at least 1. It changes under mu.
	stride atomic.Int64

	mu      sync.Mutex
	current tally
	// atStride is the number of samples since the stride was set.
	atStride int
}

func newSampler(partitionOf func(key []byte) (int, error)) *sampler {
	s := &sampler{partitionOf: partitionOf, current: newTally()}
	s.stride.Store(1)
	return s
}

// observe samples the commands of a request or of a group. Under load, most calls only draw a number.
//
// Of the steps of a transaction, only the decision has commands. So a transaction counts once.
func (s *sampler) observe(plan *command.Plan) {
	stride := int(s.stride.Load())
	next := rand.IntN(stride) //nolint:gosec // a sample needs no secret
	for request := range plan.Requests {
		next = s.sample(request, next, stride)
	}
}

// sample counts the commands of one request, from an index on, in steps of stride. It returns the
// index at which the steps continue in the next request of a group.
func (s *sampler) sample(request *command.Request, next, stride int) int {
	if next >= len(request.Commands) {
		return next - len(request.Commands)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	database := request.Database
	previous := 0
	for ; next < len(request.Commands); next += stride {
		if request.OtherDatabases {
			database = databaseAfter(request.Commands[previous:next], database)
			previous = next
		}
		s.addCommand(request.Commands[next], database, stride)
	}
	if s.atStride >= burstSamples {
		s.setStride(2 * stride)
	}
	return next - len(request.Commands)
}

// databaseAfter returns the database that is selected after some commands.
func databaseAfter(commands []message.Args, database int) int {
	for _, args := range commands {
		if string(args[0]) == command.Select {
			database, _ = command.Database(args[1]) // a wrong number fails the whole request
		}
	}
	return database
}

// addCommand counts each key of a command weight times.
func (s *sampler) addCommand(args message.Args, database, weight int) {
	spec := command.Lookup(args[0])
	sample := count{reads: weight, samples: 1}
	if spec.Writes() && spec.Op != api.OpCheck {
		sample = count{writes: weight, samples: 1}
	}
	for key := range spec.KeysOf(args) {
		s.addKey(key, database, sample)
		if target, _, ok := spec.Target(args); ok { // the second key of COPY is in the database that it names
			database = target
		}
	}
}

func (s *sampler) addKey(key []byte, database int, sample count) {
	partition, err := s.partitionOf(key)
	if err != nil {
		return // a node without a map executes nothing
	}
	s.atStride++
	s.current.partitions[partition] = s.current.partitions[partition].plus(sample)

	name := key[:min(len(key), kvwire.MaxBusyKeyBytes)]
	id := keyID{database: database, partition: partition, name: string(name), truncated: len(name) < len(key)}
	earlier, known := s.current.keys[id]
	if known || len(s.current.keys) < maxSampledKeys {
		s.current.keys[id] = earlier.plus(sample)
	}
}

func (s *sampler) setStride(stride int) {
	s.stride.Store(int64(stride))
	s.atStride = 0
}

// take ends a second. It returns its samples, and chooses the stride for the same load in the next one.
func (s *sampler) take() tally {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.current.partitions) == 0 {
		s.setStride(1)
		return tally{}
	}
	second := s.current
	s.current = tally{partitions: map[int]count{}, keys: make(map[keyID]count, len(second.keys))}

	requests := 0
	for _, c := range second.partitions {
		requests += c.total()
	}
	s.setStride((requests + samplesPerSecond - 1) / samplesPerSecond)
	return second
}
