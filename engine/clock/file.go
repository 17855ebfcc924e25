package clock

import (
	"encoding/json"
	"errors"
	"hash/crc32"
	"os"
)

// recordFile is the path of the file with a node's [Record]. A node also works
// without the file, or with an earlier version of it.
type recordFile string

type checkedRecord struct {
	Record json.RawMessage `json:"record"`
	CRC    uint32          `json:"crc"`
}

// read returns the record. It is empty if the file does not exist.
func (f recordFile) read() (r Record, err error) {
	data, err := os.ReadFile(string(f))
	if errors.Is(err, os.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	var checked checkedRecord
	if json.Unmarshal(data, &checked) != nil || crc32.ChecksumIEEE(checked.Record) != checked.CRC {
		return r, errors.New("the file is damaged")
	}
	err = json.Unmarshal(checked.Record, &r)
	return r, err
}

// write replaces the record atomically.
func (f recordFile) write(r Record) error {
	record, err := json.Marshal(r)
	if err != nil {
		return err
	}
	next, err := os.OpenFile(string(f)+".next", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = json.NewEncoder(next).Encode(checkedRecord{record, crc32.ChecksumIEEE(record)})
	if err := errors.Join(err, next.Sync(), next.Close()); err != nil {
		return err
	}
	return os.Rename(next.Name(), string(f))
}
