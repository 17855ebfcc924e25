package target

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"
)

// transaction executes the steps of an operation atomically. It uses MULTI, unless a
// single command does the same.
func (s *server) transaction(ctx context.Context, op Op) (Result, error) {
	for _, step := range op.Ops {
		if !step.inBatch() {
			return Result{}, failedf("%w in a batch: %s", ErrUnsupported, step.Kind)
		}
	}
	switch {
	case op.Kind == Update:
		return s.update(ctx, op)
	case s.scripts:
		return s.script(ctx, op.Ops)
	case op.Kind == Transaction && op.only(Get):
		return s.mget(ctx, op.Ops)
	case op.Kind == Transaction && op.only(Set):
		return s.writeAll(ctx, "MSET", op.Ops)
	case op.Kind == Transaction && op.only(Delete):
		return s.writeAll(ctx, "DEL", op.Ops)
	default:
		return s.pipeline(ctx, op.Ops, s.redis.TxPipelined)
	}
}

// joined returns one command with the arguments of all steps.
func joined(name string, steps []Op) []any {
	words := []any{name}
	for _, step := range steps {
		words = append(words, wordsOf(step)[1:]...)
	}
	return words
}

func (s *server) mget(ctx context.Context, gets []Op) (Result, error) {
	values, err := s.redis.Do(ctx, joined("MGET", gets)...).Slice()
	if err != nil {
		return Result{}, err
	}
	return readAnswers(gets, values)
}

// readAnswers converts a list with one answer for each step.
func readAnswers(steps []Op, answers []any) (r Result, err error) {
	if len(answers) != len(steps) {
		return Result{}, fmt.Errorf("%d values for %d keys", len(answers), len(steps))
	}
	r.Results = make([]Result, len(steps))
	for i, answer := range answers {
		if r.Results[i], err = readRESP(steps[i], answer); err != nil {
			return Result{}, err
		}
	}
	return r, nil
}

// runSteps is a script that runs one command on each of its keys. ARGV has the name of each
// command, and then its argument or an empty string.
const runSteps = `
local answers = {}
for i, key in ipairs(KEYS) do
  local name, argument = ARGV[2*i-1], ARGV[2*i]
  if name == 'GET' or name == 'DEL' then
    answers[i] = redis.call(name, key)
  else
    answers[i] = redis.call(name, key, argument)
  end
end
return answers`

// script executes steps as one Lua script.
func (s *server) script(ctx context.Context, steps []Op) (Result, error) {
	var keys []string
	var arguments []any
	for _, step := range steps {
		words := append(wordsOf(step), "")
		keys = append(keys, step.Key)
		arguments = append(arguments, words[0], words[2])
	}
	answers, err := s.redis.Eval(ctx, runSteps, keys, arguments...).Slice()
	if err != nil {
		return Result{}, err
	}
	return readAnswers(steps, answers)
}

// writeAll executes sets or deletes as one command.
func (s *server) writeAll(ctx context.Context, name string, steps []Op) (Result, error) {
	if err := s.redis.Do(ctx, joined(name, steps)...).Err(); err != nil {
		return Result{}, err
	}
	r := Result{Results: make([]Result, len(steps))}
	for i, step := range steps {
		r.Results[i].Version = string(step.Value)
	}
	return r, nil
}

// update executes an [Update] with WATCH, a GET for each key, and MULTI.
func (s *server) update(ctx context.Context, op Op) (r Result, err error) {
	var gets []Op
	for _, key := range op.readSet() {
		gets = append(gets, Op{Kind: Get, Key: key})
	}
	committing := false
	err = s.redis.Watch(ctx, func(tx *redis.Tx) error {
		read, err := s.pipeline(ctx, gets, tx.Pipelined)
		if err != nil {
			return err
		}
		var writes []Op
		if r, writes, err = op.evaluate(read.Results); err != nil {
			return err
		}
		if len(writes) == 0 {
			writes = slices.Clone(gets[:min(1, len(gets))]) // go-redis sends no EXEC without a command
		}
		committing = true
		_, err = s.pipeline(ctx, writes, tx.TxPipelined)
		return err
	}, op.readSet()...)
	switch {
	case err == nil:
		return r, nil
	case errors.Is(err, redis.TxFailedErr):
		return Result{}, failed(fmt.Errorf("%w: %w", errConflict, err))
	case !committing:
		return Result{}, failed(err)
	default:
		return Result{}, err
	}
}
