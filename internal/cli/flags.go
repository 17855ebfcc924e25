package cli

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// value translates text into the notation of the flag that it wraps.
type value[T any] struct {
	pflag.Value
	kind  string
	parse func(string) (T, error)
}

func (v *value[T]) Type() string { return v.kind }

func (v *value[T]) Set(text string) error {
	parsed, err := v.parse(text)
	if err != nil {
		return err
	}
	if v.Value.Set(fmt.Sprint(parsed)) != nil {
		return errRange
	}
	return nil
}

func wrap[T any](f *pflag.Flag, kind string, parse func(string) (T, error)) {
	if _, done := f.Value.(*value[T]); !done {
		f.Value = &value[T]{Value: f.Value, kind: kind, parse: parse}
	}
}

// UseNotation makes the numbers, booleans and durations that a set has now accept the notations of
// this package. sizes names the integer flags that are numbers of bytes.
func UseNotation(flags *pflag.FlagSet, sizes ...string) {
	for _, name := range sizes {
		wrap(flags.Lookup(name), "size", size)
	}
	flags.VisitAll(func(f *pflag.Flag) {
		switch kind := f.Value.Type(); kind {
		case "int", "int32", "int64", "uint", "uint32", "uint64":
			wrap(f, kind, func(text string) (*big.Int, error) { return whole(text, errWhole) })
		case "float64":
			wrap(f, kind, float)
		case "bool":
			wrap(f, kind, ParseBool)
		case "duration":
			wrap(f, kind, ParseDuration)
			if f.DefValue == "0s" {
				f.DefValue = "0" // the help omits only this zero of a type that it does not know
			}
		}
	})
}

// UseNotationInAll calls [UseNotation] for a command and all commands below it.
func UseNotationInAll(cmd *cobra.Command) {
	UseNotation(cmd.Flags())
	UseNotation(cmd.PersistentFlags())
	for _, sub := range cmd.Commands() {
		UseNotationInAll(sub)
	}
}

// ParseBool reads true or false, yes or no, on or off, and 1 or 0, in any letter case.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, nil
	case "false", "f", "no", "n", "off", "0":
		return false, nil
	}
	return false, errors.New("use true or false, yes or no, on or off")
}

var (
	spacedUnit = regexp.MustCompile(`\pZ*(\pL+)\pZ*`)
	days       = regexp.MustCompile(`[\d.]+d`)
)

// ParseDuration reads what Go reads, and also days of 24 hours, as in 7d or 1d12h. It allows blanks
// around the units.
func ParseDuration(text string) (time.Duration, error) {
	text = spacedUnit.ReplaceAllString(strings.TrimSpace(text), "$1")
	d, err := time.ParseDuration(days.ReplaceAllStringFunc(text, daysAsHours))
	if err != nil {
		return 0, errors.New("use a duration, like 1s, 500ms, 2h30m or 7d")
	}
	return d, nil
}

// daysAsHours turns 1.5d into 36h. It returns a text that has no number unchanged.
func daysAsHours(text string) string {
	const hoursPerDay, decimals = 24, 15
	n, ok := new(big.Rat).SetString(strings.TrimSuffix(text, "d"))
	if !ok {
		return text
	}
	return n.Mul(n, big.NewRat(hoursPerDay, 1)).FloatString(decimals) + "h"
}
