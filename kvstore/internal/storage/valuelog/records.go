package valuelog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

// Records calls f for each record of a file that is in use at the start, in order, until f returns an
// error. f must not keep the key.
//
// Each record's length leads to the next, so one corrupt record can hide the rest of the file. Records
// returns [ErrCorrupt] if it has not found all.
func (l *Log) Records(number uint32, f func(key []byte, at Location) error) (err error) {
	defer func() {
		if err != nil && l.removed(number) {
			err = fmt.Errorf("%w: file %d: %w", ErrRemoved, number, err)
		}
	}()
	r, ok := l.newRecordReader(number)
	if !ok {
		return fmt.Errorf("%w: file %d", ErrRemoved, number)
	}
	for missing := r.file.used; missing > 0; {
		key, at, err := r.nextUsed()
		if err != nil {
			return fmt.Errorf("%w: %s near offset %d: %w", ErrCorrupt, r.file.name, r.offset, err)
		}
		if err := f(key, at); err != nil {
			return err
		}
		missing -= int64(at.Length)
	}
	return nil
}

// recordReader reads a file from its start.
type recordReader struct {
	number uint32
	// file is a copy, whose records in use do not change.
	file   file
	input  *bufio.Reader
	offset int64
	record []byte
}

func (l *Log) newRecordReader(number uint32) (r *recordReader, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f := l.files[number]
	if f == nil {
		return nil, false
	}
	r = &recordReader{number: number, file: *f}
	r.file.short = slices.Clone(f.short)
	r.file.long = slices.Clone(f.long)
	r.input = bufio.NewReaderSize(io.NewSectionReader(f, 0, f.size), writeBytes)
	return r, true
}

// nextUsed reads the next record that is in use. The key is valid until the next call.
func (r *recordReader) nextUsed() (key []byte, at Location, err error) {
	for {
		at, padding, err := r.peek()
		if err != nil {
			return nil, at, err
		}
		r.offset = at.end()
		if !padding && r.file.uses(at) {
			key, err = r.readKey(at)
			return key, at, err
		}
		if _, err := r.input.Discard(int(at.Length)); err != nil {
			return nil, at, err
		}
	}
}

// peek returns the location of the record or the padding at the offset.
func (r *recordReader) peek() (at Location, padding bool, err error) {
	header, err := r.input.Peek(recordHeader)
	if err != nil {
		return at, false, err
	}
	keyBytes := int64(binary.LittleEndian.Uint32(header[4:]))
	valueBytes := int64(binary.LittleEndian.Uint32(header[8:]))
	length := recordHeader + keyBytes + valueBytes
	padding = untilBlock(r.offset) < recordHeader || keyBytes == 0
	if padding {
		length = untilBlock(r.offset)
	}
	if length > r.file.size-r.offset {
		return at, false, io.ErrUnexpectedEOF
	}
	return Location{File: r.number, Offset: uint32(r.offset), Length: uint32(length)}, padding, nil
}

func (r *recordReader) readKey(at Location) ([]byte, error) {
	r.record = resized(r.record, int(at.Length))
	if _, err := io.ReadFull(r.input, r.record); err != nil {
		return nil, err
	}
	key, _, ok := parse(r.record)
	if !ok {
		return nil, errors.New("wrong checksum")
	}
	return key, nil
}
