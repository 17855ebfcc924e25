package resp

import (
	"context"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Page is a page of a scan: some keys, and the cursor of the next page or "".
type Page struct {
	Keys   [][]byte
	Cursor string
}

const (
	// maxScans is the number of scans that the server remembers.
	maxScans = 4096
	// maxListed limits the answers to KEYS and DBSIZE.
	maxListed = 1 << 20
	// scanPage is the default number of keys that SCAN reads. Redis reads ten, but here each
	// page costs a request to the store.
	scanPage = 100
)

// scans maps the numbers that Redis clients use as cursors to the cursors of the store.
type scans struct {
	mu      sync.Mutex
	cursors map[uint64]scanState
	order   []uint64
}

// scanState is where a scan continues: in a partition, with the store's cursor.
type scanState struct {
	partition int
	cursor    string
}

func (s *scans) save(state scanState) uint64 {
	id := rand.Uint64()>>1 | 1 // some clients do not accept more than 63 bits
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cursors == nil {
		s.cursors = make(map[uint64]scanState)
	}
	if len(s.order) == maxScans {
		delete(s.cursors, s.order[0])
		s.order = s.order[1:]
	}
	s.cursors[id] = state
	s.order = append(s.order, id)
	return id
}

func (s *scans) find(id uint64) (scanState, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, ok := s.cursors[id]
	return state, ok
}

// nextPage reads a page. A client that knows the slots asks every node, so it only gets the
// keys of this node's partitions. done is set after the last page.
func (c *client) nextPage(at scanState, limit int) (keys [][]byte, next scanState, done bool, err error) {
	m := c.server.opts.Map()
	if m == nil {
		return nil, at, true, refusal("CLUSTERDOWN this node has no cluster map yet")
	}
	for at.partition < len(m.Partitions) && c.topology && m.Partitions[at.partition].Primary != c.server.opts.Node {
		at = scanState{partition: at.partition + 1}
	}
	if at.partition == len(m.Partitions) {
		return nil, at, true, nil
	}
	ctx, cancel := context.WithTimeout(c.server.ctx, c.server.opts.Timeout)
	defer cancel()
	page, err := c.server.opts.Scan(ctx, at.partition, at.cursor, limit)
	if err != nil {
		return nil, at, true, refusal(c.wording(err, 0))
	}
	if c.session != nil { // a user that was deleted meanwhile must not get a partial answer
		if err := c.session.Check(api.RoleReadOnly); err != nil {
			return nil, at, true, err
		}
	}
	if at.cursor = page.Cursor; at.cursor == "" {
		at.partition++
	}
	return page.Keys, at, at.partition == len(m.Partitions), nil
}

// visible reports whether the client may read the key and it matches the pattern.
func (c *client) visible(key []byte, pattern string) bool {
	if c.session != nil && c.session.CheckKey(api.RoleReadOnly, key) != nil {
		return false
	}
	return pattern == "*" || matches(pattern, string(key))
}

// matches implements the patterns of Redis. They differ from those of package path only in
// that a star also matches slashes.
func matches(pattern, key string) bool {
	const slash = "\x00"
	replace := func(s string) string {
		b := []byte(s)
		for i := range b {
			if b[i] == '/' {
				b[i] = slash[0]
			}
		}
		return string(b)
	}
	ok, err := path.Match(replace(pattern), replace(key))
	return ok && err == nil
}

// scan implements SCAN cursor [MATCH pattern] [COUNT count] [TYPE type].
func (c *client) scan(args [][]byte) error {
	id, err := strconv.ParseUint(string(args[1]), 10, 64)
	if err != nil {
		return refusal("ERR invalid cursor")
	}
	pattern, limit, strings := "*", scanPage, true
	for rest := args[2:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) < 2 {
			return errSyntax
		}
		switch {
		case is(rest[0], "MATCH"):
			pattern = string(rest[1])
		case is(rest[0], "COUNT"):
			n, err := integer(rest[1])
			if err != nil {
				return err
			}
			if n < 1 {
				return errSyntax
			}
			limit = int(min(n, api.MaxScanItems))
		case is(rest[0], "TYPE"):
			strings = is(rest[1], "string")
		default:
			return errSyntax
		}
	}
	var at scanState
	if id != 0 {
		var known bool
		if at, known = c.server.scans.find(id); !known {
			return refusal("ERR the cursor is unknown: begin a new scan on this node")
		}
	}
	keys, next, done, err := c.nextPage(at, limit)
	if err != nil {
		return err
	}
	shown := keys[:0]
	for _, key := range keys {
		if strings && c.visible(key, pattern) {
			shown = append(shown, key)
		}
	}
	cursor := uint64(0)
	if !done {
		cursor = c.server.scans.save(next)
	}
	c.out = appendBulk(appendArray(c.out, 2), strconv.FormatUint(cursor, 10))
	c.out = appendArray(c.out, len(shown))
	for _, key := range shown {
		c.out = appendBulk(c.out, key)
	}
	return nil
}

// eachKey calls f for all keys that match a pattern.
func (c *client) eachKey(pattern string, f func(key []byte)) error {
	seen := 0
	for at, done := (scanState{}), false; !done; {
		keys, next, last, err := c.nextPage(at, api.MaxScanItems)
		if err != nil {
			return err
		}
		if seen += len(keys); seen > maxListed {
			return refusal("ERR there are more than " + strconv.Itoa(maxListed) + " keys: use SCAN")
		}
		for _, key := range keys {
			if c.visible(key, pattern) {
				f(key)
			}
		}
		at, done = next, last
	}
	return nil
}

func (c *client) keys(args [][]byte) error {
	var all [][]byte
	err := c.eachKey(string(args[1]), func(key []byte) { all = append(all, key) })
	if err == nil {
		c.out = appendArray(c.out, len(all))
		for _, key := range all {
			c.out = appendBulk(c.out, key)
		}
	}
	return err
}

// deleteAll implements FLUSHALL and FLUSHDB. It scans the keys and deletes them page by page,
// so it is not atomic, and may leave keys that other clients write meanwhile.
func (c *client) deleteAll(args [][]byte) error {
	switch {
	case len(args) > 2 || len(args) == 2 && !is(args[1], "SYNC") && !is(args[1], "ASYNC"):
		return errSyntax
	case !c.server.opts.AllowFlush:
		return refusal("ERR FLUSHALL is disabled: start the nodes with ALLOW_FLUSH=true")
	}
	for at, done := (scanState{}), false; !done; {
		keys, next, last, err := c.nextPage(at, api.MaxBatchCommands)
		if err != nil {
			return err
		}
		var b api.Batch
		for _, key := range keys {
			if c.visible(key, "*") {
				b.Commands = append(b.Commands, api.Command{Op: api.OpDelete, Key: key})
			}
		}
		if err := c.mayExecute(b); err != nil { // the rights may have changed
			return err
		}
		if len(b.Commands) > 0 {
			if _, err := c.pipeline.ExecuteEach(c.server.ctx, b); err != nil {
				return refusal(c.wording(err, 0))
			}
		}
		at, done = next, last
	}
	c.out = appendOK(c.out)
	return nil
}

func (c *client) dbSize([][]byte) error {
	n := int64(0)
	err := c.eachKey("*", func([]byte) { n++ })
	if err == nil {
		c.out = appendNumber(c.out, n)
	}
	return err
}

// randomKey returns one of the first keys of a random partition, if the client may read them.
func (c *client) randomKey([][]byte) error {
	m := c.server.opts.Map()
	if m == nil || len(m.Partitions) == 0 {
		c.null()
		return nil
	}
	first := rand.IntN(len(m.Partitions))
	for i := range m.Partitions {
		keys, _, _, err := c.nextPage(scanState{partition: (first + i) % len(m.Partitions)}, scanPage)
		if err != nil {
			return err
		}
		keys = slices.DeleteFunc(keys, func(key []byte) bool { return !c.visible(key, "*") })
		if len(keys) > 0 {
			c.out = appendBulk(c.out, keys[rand.IntN(len(keys))])
			return nil
		}
	}
	c.null()
	return nil
}

// now implements TIME.
func (c *client) now([][]byte) {
	t := c.server.opts.Now()
	if t.IsZero() {
		t = time.Now()
	}
	c.out = appendArray(c.out, 2)
	c.out = appendBulk(c.out, strconv.FormatInt(t.Unix(), 10))
	c.out = appendBulk(c.out, strconv.Itoa(t.Nanosecond()/1000))
}
