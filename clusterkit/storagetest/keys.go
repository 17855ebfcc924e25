package storagetest

import (
	"context"
	"encoding/hex"
	"strings"
	"unicode/utf8"
)

// This file checks which keys a storage can tell apart, and their order.

func checkByteOrder(ctx context.Context, s *subject) error {
	keys := []string{
		"a", "A", "b", "B", "Z", // case
		"a ", "a  ", " a", "a\t", "a\n", // spaces, which SQL may pad or trim
		"a-b", "a/b", "a.b", "a_b", "a%", "ab", ".", "..", "'", `"`, `\`, "*", "~", // punctuation
		"1", "01", "10", "9", "1.0", // numbers
		"e", "z", "\u00e9", "e\u0301", "ss", "\u00df", // accents, and bytes from 0x80
		"\uff5e", "\U0001f600", "\U0001f601", // UTF-16 sorts these differently
		"\x01", "\x7f",
	}
	// To read one key, the library begins at a cursor that ends with the highest character.
	highest := string(utf8.MaxRune)
	return checkKeys(ctx, s, keys, []string{"`" + highest, "a" + highest, highest})
}

func checkBinaryKeys(ctx context.Context, s *subject) error {
	if s.options.TextKeys {
		return nil
	}
	keys := []string{
		"\x00", "\x00\x00", "\x00a", "a", "a\x00", "a\x00\x00", "a\x00b", "a\x01", // NUL
		"\x7f", "\x80", "\x81", "a\x80", "a\xff", "b", "\xc3", "\xfe", "\xff", "\xff\x00", "\xff\xff", // no UTF-8
	}
	padding := strings.Repeat("\xff", 8)
	return checkKeys(ctx, s, keys, []string{"\x00" + padding, "a\x7f" + padding, padding})
}

func checkLongKeys(ctx context.Context, s *subject) error {
	size := s.options.MaxKeyBytes
	stem := hex.EncodeToString(noise(size))[:size-1]
	return checkKeys(ctx, s, []string{stem, stem + "a", stem + "c", "z"}, []string{stem + "b" + string(utf8.MaxRune)})
}

// checkKeys stores keys, and reads from each of them, and from further cursors.
func checkKeys(ctx context.Context, s *subject, keys, cursors []string) error {
	id := s.newPartition()
	items := itemsWithKeys(keys...)
	if err := s.storeAndExpect(ctx, id, items...); err != nil {
		return err
	}
	if err := s.expectAbove(ctx, id, "", 1, items); err != nil {
		return err
	}
	for _, after := range cursors {
		if err := s.expectAbove(ctx, id, after, batchItems, items); err != nil {
			return err
		}
	}
	return nil
}
