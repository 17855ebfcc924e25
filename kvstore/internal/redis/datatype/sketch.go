package datatype

import (
	"errors"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command/arg"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the commands on strings that are a HyperLogLog.

var (
	errNoSketch      = arg.RefuseWithCode("WRONGTYPE Key is not a valid HyperLogLog string value.")
	errDamagedSketch = arg.RefuseWithCode("INVALIDOBJ Corrupted HLL object detected")
)

// mergeKeys reads the HyperLogLogs of some keys, and returns their union. exists is false if all
// keys are absent.
func mergeKeys(tx *command.Tx, keys args) (_ *Sketch, exists bool, err error) {
	sketch := new(Sketch)
	merged := map[string]bool{}
	for _, key := range keys {
		data, found, err := tx.String(key)
		if err != nil {
			return nil, false, err
		}
		if !found || merged[string(key)] {
			continue
		}
		merged[string(key)] = true
		switch err := sketch.Merge(data); {
		case errors.Is(err, errOtherString):
			return nil, false, errNoSketch
		case err != nil:
			return nil, false, errDamagedSketch
		}
	}
	return sketch, len(merged) > 0, nil
}

// PFAdd implements PFADD key [element ...].
func PFAdd(tx *command.Tx, a args) (reply, error) {
	sketch, exists, err := mergeKeys(tx, a[1:2])
	if err != nil {
		return reply{}, err
	}
	changed := !exists
	for _, element := range a[2:] {
		if sketch.Add(element) {
			changed = true
		}
	}
	if changed {
		tx.SaveString(a[1], sketch.Encode())
	}
	return message.Flag(changed), nil
}

// PFCount implements PFCOUNT key [key ...]. Unlike Redis, it does not cache the count in the string.
func PFCount(tx *command.Tx, a args) (reply, error) {
	if len(a) == 2 {
		data, _, err := tx.String(a[1])
		if err != nil {
			return reply{}, err
		}
		if count, ok := cachedCount(data); ok {
			return message.Number(count), nil
		}
	}
	sketch, _, err := mergeKeys(tx, a[1:])
	if err != nil {
		return reply{}, err
	}
	return message.Number(sketch.Count()), nil
}

// PFMerge implements PFMERGE destination [source ...].
func PFMerge(tx *command.Tx, a args) (reply, error) {
	sketch, _, err := mergeKeys(tx, a[1:])
	if err != nil {
		return reply{}, err
	}
	tx.SaveString(a[1], sketch.Encode())
	return message.OK, nil
}
