package exchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// redisScanKeys and redisFetchBytes limit the keys and the values of one round trip.
	redisScanKeys   = 1000
	redisFetchBytes = 2 << 20
)

// Redis is a running Redis server, or a Redis Cluster.
type Redis struct {
	scheme  string
	options redis.Options
	// namesDatabase is set if the URL selects a database. The user then expects no other one.
	namesDatabase bool
	// OneDatabase limits [Redis.Read] to database 0 if the URL names none.
	OneDatabase    bool
	ExpiringFields ExpiringFields
}

// ParseRedis parses a URL like redis://user:password@host:port/db. The argument password applies if
// the URL has none. The error never quotes the URL, because it may contain a password.
func ParseRedis(address, password string, timeout time.Duration) (*Redis, error) {
	scheme, rest, _ := strings.Cut(address, "://")
	// The last @ ends the password, so that its other characters need no escapes.
	at := strings.LastIndex(rest, "@")
	o, err := redis.ParseURL(scheme + "://" + rest[at+1:])
	if err != nil || o.Network != "tcp" || o.DB < 0 {
		return nil, errors.New("the URL is not like redis://[[USER]:PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS; pipe data from other places into kvctl import -")
	}
	user, secret, both := strings.Cut(rest[:max(at, 0)], ":")
	if !both && password == "" {
		user, secret = "", user // as redis-cli reads it
	}
	o.Username, o.Password = unescaped(user), cmp.Or(unescaped(secret), password)
	o.Protocol, o.DisableIdentity, o.ContextTimeoutEnabled = 2, true, true
	// A failed command is not repeated, because a scan cannot continue on a new connection.
	o.MaxRetries, o.DialerRetries, o.DialTimeout, o.ReadTimeout = -1, 1, timeout, timeout
	return &Redis{scheme: scheme, options: *o, namesDatabase: databaseInURL.MatchString(rest[at+1:])}, nil
}

var databaseInURL = regexp.MustCompile(`/\d|[?&]db=`)

func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// String returns the URL without user and password.
func (r *Redis) String() string {
	if !r.namesDatabase {
		return r.scheme + "://" + r.options.Addr
	}
	return fmt.Sprintf("%s://%s/%d", r.scheme, r.options.Addr, r.options.DB)
}

// silenceRedis stops the client from logging the errors that it also returns.
var silenceRedis = sync.OnceFunc(logging.Disable)

// Read passes all keys to the sink, and skips those of modules. Each has the number of its
// database, which may be one that the cluster lacks. Their expiry counts from now, which is the clock of the destination.
// After an error, the caller must discard what the sink has received.
func (r *Redis) Read(ctx context.Context, now func() time.Time, to Sink) error {
	silenceRedis()
	server := newRedisServer(r.options, now, to)
	defer server.close()
	clustered, err := server.inCluster(ctx)
	switch {
	case err != nil:
	case clustered:
		err = r.readCluster(ctx, server)
	default:
		err = r.readServer(ctx, server)
	}
	switch {
	case err == nil && server.mustChoose:
		return errExpiringFields
	case err == nil:
		return nil
	case redis.IsAuthError(err), strings.Contains(err.Error(), "AUTH"): // the answer may quote the password
		return errors.New("the server rejected the login: check the user and the password, in redis://USER:PASSWORD@HOST or REDISCLI_AUTH")
	case isCutOff(err):
		return fmt.Errorf("the connection ended (%w): after a restart or failover, rerun the command; otherwise check that the server runs, and use rediss:// if and only if it has TLS", err)
	}
	return err
}

func isCutOff(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || os.IsTimeout(err)
}

var keyspaceLine = regexp.MustCompile(`(?m)^db(\d+):keys=(\d+)`)

// readServer reads the databases of one server.
func (r *Redis) readServer(ctx context.Context, s *redisServer) error {
	s.expiringFields = r.ExpiringFields
	info, err := s.pinIdentity(ctx)
	if err != nil {
		return err
	}
	if err := s.reportDefinitions(ctx); err != nil {
		return err
	}
	if err := s.scan(ctx); err != nil {
		return err
	}
	for _, m := range keyspaceLine.FindAllStringSubmatch(info, -1) {
		database, _ := strconv.Atoi(m[1])
		switch {
		case database == r.options.DB:
		case r.namesDatabase:
			s.sink.Note(fmt.Sprintf("database %s is not imported (keys: %s); end the URL with /%[1]s to import it", m[1], m[2]))
		case r.OneDatabase:
			s.sink.Omit(fmt.Sprintf("database %s is not imported (keys: %s), because --db takes only one: omit --db, or end the URL with the number of one, like /0", m[1], m[2]))
		default:
			if err := s.scanDatabase(ctx, database); err != nil {
				return fmt.Errorf("database %d: %w", database, err)
			}
		}
	}
	return nil
}

// definitions are what a server stores beside its keys, with the line of INFO that counts them.
var definitions = []struct {
	count  *regexp.Regexp
	remark string
}{
	{regexp.MustCompile(`(?m)^number_of_libraries:([1-9]\d*)`), "the function libraries of the server (%s) are not imported, because the cluster has none; FUNCTION LIST WITHCODE prints them, and EVAL runs scripts"},
	{regexp.MustCompile(`(?m)^search_number_of_indexes:([1-9]\d*)`), "the search indexes of the server (%s) are not imported, because the cluster has none; FT._LIST names them"},
}

// reportDefinitions names what no scan finds.
func (s *redisServer) reportDefinitions(ctx context.Context) error {
	if s.info == "" {
		return nil
	}
	ofModules, err := s.conn.Info(ctx, "modules").Result() // plain INFO leaves out what modules report
	if err != nil && !isRefusal(err) {
		return err
	}
	for _, d := range definitions {
		if m := d.count.FindStringSubmatch(s.info + "\n" + ofModules); m != nil {
			s.once(s.sink.Omit, fmt.Sprintf(d.remark, m[1]))
		}
	}
	return nil
}

// record returns the record of a key in the selected database.
func (s *redisServer) record(key string, value []byte) bulk.Record {
	return bulk.Record{Database: s.database, Key: key, Value: value}
}

func (s *redisServer) scanDatabase(ctx context.Context, database int) error {
	if err := s.conn.Select(ctx, database).Err(); err != nil {
		return err
	}
	s.database = database
	return s.scan(ctx)
}

// scan reads the selected database.
func (s *redisServer) scan(ctx context.Context) error {
	var cursor uint64
	for {
		pipe := s.conn.Pipeline()
		page := pipe.Scan(ctx, cursor, "", redisScanKeys)
		if err := s.execute(ctx, pipe); err != nil {
			return err
		}
		keys, next := page.Val()
		if err := s.readKeys(ctx, keys); err != nil {
			return err
		}
		if next == 0 {
			return nil
		}
		cursor = next
	}
}

// readKeys asks for types and sizes first, because a string of Redis may have 512 MiB.
func (s *redisServer) readKeys(ctx context.Context, keys []string) error {
	pipe := s.conn.Pipeline()
	types, sizes := make([]*redis.StatusCmd, len(keys)), make([]*redis.IntCmd, len(keys))
	for i, key := range keys {
		types[i], sizes[i] = pipe.Type(ctx, key), pipe.StrLen(ctx, key)
	}
	if err := s.execute(ctx, pipe); err != nil {
		return err
	}
	var wanted []string
	var collections []redisCollection
	var total int64
	for i, key := range keys {
		known, _ := valuetype.Parse(types[i].Val())
		switch kind, size := types[i].Val(), sizes[i].Val(); {
		case kind == "none": // deleted since the scan
		case known.IsCollection():
			collections = append(collections, redisCollection{key: key, kind: known})
		case kind != "string":
			s.sink.Skip(s.record(key, nil), "the type is "+bulk.Quote(kind)+", which the cluster does not have")
		case size > api.MaxLargeValueBytes:
			s.sink.Skip(s.record(key, nil), fmt.Sprintf("the value has more than %d bytes", api.MaxLargeValueBytes))
		default:
			wanted, total = append(wanted, key), total+size
		}
		if total >= redisFetchBytes {
			if err := s.fetch(ctx, wanted); err != nil {
				return err
			}
			wanted, total = nil, 0
		}
	}
	if err := s.fetch(ctx, wanted); err != nil {
		return err
	}
	return s.readCollections(ctx, collections)
}

// setExpiry gives a record the expiry in an answer to PTTL, and reports whether its key exists.
func (s *redisServer) setExpiry(r *bulk.Record, answer *redis.Cmd) (exists bool, err error) {
	const noKey = -2
	ttl, err := answer.Int64()
	if err == nil && ttl >= 0 {
		r.Expires = s.answered.Add(time.Duration(min(ttl, api.MaxTTL)) * time.Millisecond)
	}
	return ttl != noKey, err
}

func (s *redisServer) fetch(ctx context.Context, keys []string) error {
	pipe := s.conn.Pipeline()
	values, ttls := make([]*redis.StringCmd, len(keys)), make([]*redis.Cmd, len(keys))
	for i, key := range keys {
		values[i], ttls[i] = pipe.Get(ctx, key), pipe.Do(ctx, "pttl", key) // PTTL may overflow a Duration
	}
	if err := s.execute(ctx, pipe); err != nil {
		return err
	}
	for i, key := range keys {
		r := s.record(key, []byte(values[i].Val()))
		exists, err := s.setExpiry(&r, ttls[i])
		if err != nil {
			return err
		}
		if values[i].Err() != nil || !exists {
			continue // the string was deleted since the scan
		}
		if err := addOrSkip(s.sink, r); err != nil {
			return err
		}
	}
	return nil
}
