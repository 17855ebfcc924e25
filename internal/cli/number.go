// Package cli handles the text that people give to the programs and get from them: flags, settings, text
// files and command lines. It reads numbers, sizes, booleans and paths as people type them. Text with two
// plausible meanings is an error. Errors give the fix, and the caller adds the name of the setting and
// the text.
package cli

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// maxNumberBytes bounds the work for one number.
const maxNumberBytes = 100

var (
	errWhole  = errors.New("use a whole number")
	errNumber = errors.New("use a number, like 0.5")
	errSize   = errors.New("use a whole number of bytes, or a size like 32MiB or 1.5GB")
	errRange  = errors.New("use a whole number in the range of this setting")
)

var (
	withBase  = regexp.MustCompile(`^[+-]?0([xX][[:xdigit:]_]+|[oObB][0-7_]+)$`)
	ambiguous = regexp.MustCompile(`^([+-]?[1-9]\d{0,2})[.,](\d{3})$`)
	grouped   = regexp.MustCompile(`^[+-]?[1-9]\d{0,2}((,\d{3})+|(\.\d{3})+|([\pZ'’]\d{3})+)$`)
	separator = regexp.MustCompile(`[^\d+-]`)
	decimal   = regexp.MustCompile(`^[+-]?(\d+(_\d+)*([.,]\d+)?|\.\d+)$`)
	withUnit  = regexp.MustCompile(`^(.*?\d)\pZ*(?:([kmgtKMGT])([iI]?[bB]?)|(?i:b|bytes?))?(?:/s)?$`)
)

// number returns the exact value of a text, or the error malformed.
func number(text string, malformed error) (*big.Rat, error) {
	switch text = strings.TrimSpace(text); {
	case len(text) > maxNumberBytes:
		return nil, malformed
	case withBase.MatchString(text):
	case ambiguous.MatchString(text):
		m := ambiguous.FindStringSubmatch(text)
		fraction := strings.TrimSuffix(strings.TrimRight(m[1]+"."+m[2], "0"), ".")
		if ambiguous.MatchString(fraction) {
			fraction += "0"
		}
		return nil, fmt.Errorf("the separator is ambiguous: write %s for thousands, or %s for decimals", m[1]+m[2], fraction)
	case grouped.MatchString(text):
		text = separator.ReplaceAllString(text, "")
	case decimal.MatchString(text):
		text = strings.ReplaceAll(text, ",", ".")
	default:
		return nil, malformed
	}
	n, ok := new(big.Rat).SetString(text) // unlike big.Int, it reads 010 as ten
	if !ok {
		return nil, malformed
	}
	return n, nil
}

func whole(text string, malformed error) (*big.Int, error) {
	n, err := number(text, malformed)
	if err != nil {
		return nil, err
	}
	if !n.IsInt() {
		return nil, malformed
	}
	return n.Num(), nil
}

func narrow[T int | int64](n *big.Int, err error) (T, error) {
	if err != nil {
		return 0, err
	}
	if !n.IsInt64() || int64(T(n.Int64())) != n.Int64() {
		return 0, errRange
	}
	return T(n.Int64()), nil
}

// ParseInt reads a whole number, such as 3, 3.0, 1_000, 1,000,000 or 0x10. 010 is ten.
// 1,000 and 1.000 are ambiguous.
func ParseInt[T int | int64](text string) (T, error) { return narrow[T](whole(text, errWhole)) }

// ParseSize reads a number of bytes, such as 4096, 32MiB, 32 MB or 1.5GiB/s. A KB is 1000 bytes,
// and a KiB is 1024. A size with such a unit is rounded away from zero, because 0 often
// means unlimited. It can be negative.
func ParseSize[T int | int64](text string) (T, error) { return narrow[T](size(text)) }

func size(text string) (*big.Int, error) {
	text = strings.TrimSpace(text)
	m := withUnit.FindStringSubmatch(text)
	if m == nil || withBase.MatchString(text) {
		return whole(text, errSize)
	}
	amount, prefix, suffix := m[1], strings.ToUpper(m[2]), m[3]
	if prefix == "" {
		return whole(amount, errSize)
	}
	n, err := number(amount, errSize)
	if err != nil {
		return nil, err
	}
	// 32M is binary for Docker and decimal for Kubernetes. 32Mb may be bits.
	if suffix == "" || m[2]+suffix == prefix+"b" {
		return nil, fmt.Errorf("the unit is ambiguous: for bytes, write %[1]siB (powers of 1024) or %[1]sB (powers of 1000)", amount+prefix)
	}
	step := big.NewRat(1024, 1)
	if strings.EqualFold(suffix, "b") {
		step = big.NewRat(1000, 1)
	}
	for range strings.Index("KMGT", prefix) + 1 {
		n.Mul(n, step)
	}
	bytes, rest := new(big.Int).QuoRem(n.Num(), n.Denom(), new(big.Int))
	return bytes.Add(bytes, big.NewInt(int64(rest.Sign()))), nil
}

// float reads what Go reads, and also 0,5 and 10 000.
func float(text string) (float64, error) {
	if f, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil {
		return f, nil
	}
	n, err := number(text, errNumber)
	if err != nil {
		return 0, err
	}
	f, _ := n.Float64()
	return f, nil
}
