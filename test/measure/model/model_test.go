package model

import (
	"errors"
	"testing"
	"time"
)

// The tests of package check cover histories without TTLs, also against a search by brute force.

func at(call, end time.Duration, outcome Outcome, steps ...Step) Operation {
	return Operation{Call: call, Return: end, Outcome: outcome, Steps: steps}
}

func TestExpiry(t *testing.T) {
	lease := at(0, 1, Succeeded, Step{Key: "k", Action: Set, Data: "a", Expiry: Window{May: 50, Must: 60}})
	read := func(call time.Duration, data string) Operation {
		shown := Value{Found: data != "", Data: data}
		return at(call, call+1, Succeeded, Step{Key: "k", Shows: ValueBefore, Shown: shown})
	}
	keep := at(52, 53, Succeeded, Step{Key: "k", Action: Set, Data: "b", KeepExpiry: true})
	persist := func(found bool) Operation {
		return at(52, 53, Succeeded, Step{Key: "k", Action: Expire, Shows: Presence, Shown: Value{Found: found}})
	}
	create := Step{Key: "k", If: IfEqual, Action: Set, Data: "b"}
	slowRefusal := at(2, 100, Refused, Step{Key: "other", If: IfPresent}, Step{Key: "k"})
	for _, tc := range []struct {
		name  string
		later []Operation
		want  error
	}{
		{"a value expires within its window", []Operation{read(52, "a"), read(55, "")}, nil},
		{"it is gone too early", []Operation{read(40, "")}, ErrNotLinearizable},
		{"it stays too long", []Operation{read(60, "a")}, ErrNotLinearizable},
		{"it comes back", []Operation{read(52, ""), read(55, "a")}, ErrNotLinearizable},
		{"a set keeps the TTL", []Operation{keep, read(70, "")}, nil},
		{"the same set comes after the expiry", []Operation{keep, read(70, "b")}, nil},
		{"the TTL is removed in time", []Operation{persist(true), read(70, "a")}, nil},
		{"the removed TTL still applies", []Operation{persist(true), read(70, "")}, ErrNotLinearizable},
		{"the removal is too late, but the value stays", []Operation{persist(false), read(55, "a")}, ErrNotLinearizable},
		{"a lock is taken after its expiry", []Operation{at(52, 53, Unknown, create), read(70, "b")}, nil},
		{"a lock is taken before its expiry", []Operation{at(40, 41, Succeeded, create)}, ErrNotLinearizable},
		{"a slow operation does not excuse an early expiry", []Operation{slowRefusal, read(40, "")}, ErrNotLinearizable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if err := Check(append([]Operation{lease}, tc.later...), 0); !errors.Is(err, tc.want) {
				t.Errorf("got %v, want %v", err, tc.want)
			}
		})
	}
}

func TestARefusedOperationHasNoEffectOnAnyKey(t *testing.T) {
	refused := at(0, 1, Refused, Step{Key: "a", Action: Set, Data: "1"}, Step{Key: "b", If: IfPresent})
	for shown, want := range map[Value]error{{}: nil, Number(1): ErrNotLinearizable} {
		read := at(2, 3, Succeeded, Step{Key: "a", Shows: ValueBefore, Shown: shown})
		if err := Check([]Operation{refused, read}, 0); !errors.Is(err, want) {
			t.Errorf("a read of %v: got %v, want %v", shown, err, want)
		}
	}
}
