package exchange

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

var (
	errServerChanged = errors.New("the server has restarted, failed over or got another primary during the import, so keys could be missed: " +
		"rerun the command, and name one server rather than a proxy that spreads the requests")
	errReplicaCutOff = errors.New("this is a replica without a link to its primary, and may lack keys: import from the primary")
	errLoading       = errors.New("the server is still loading its data: rerun the command when it is ready")
)

// redisServer reads the keys of one server.
//
// The cursor of a scan is valid only in the process that returned it. Another process accepts it
// without an error, and skips keys. A redisServer therefore has one connection and never dials
// again. A proxy can hide a change of the server, so each round trip also ends with the checks.
type redisServer struct {
	// conn is not embedded, because the wrappers for its hundreds of methods take seconds to compile.
	conn   *redis.Conn
	client *redis.Client
	// database is the database that the connection has selected.
	database int
	checks   []redisCheck

	// info is the latest answer to INFO, or "" if the server refuses that command.
	info string

	// expiringFields is that of [Redis].
	expiringFields ExpiringFields
	probe          fieldProbe
	// mustChoose is set if a hash has fields that expire, and expiringFields does not say what to do.
	mustChoose bool

	now func() time.Time
	// answered is when the last pipeline has ended, by now.
	answered time.Time
	sink     Sink
	noted    map[string]bool
}

// redisCheck is a command whose answer shows whether a scan is still valid.
type redisCheck struct {
	command []any
	verify  func(answer *redis.Cmd) error
}

// newRedisServer returns a server that connects at its first command. The caller must close it.
func newRedisServer(options redis.Options, now func() time.Time, sink Sink) *redisServer {
	client := redis.NewClient(&options)
	return &redisServer{conn: client.Conn(), client: client, database: options.DB, now: now, sink: sink, noted: map[string]bool{}}
}

// close ends the connection. Nothing was written to the server, so an error does not matter.
func (s *redisServer) close() {
	_ = s.conn.Close()
	_ = s.client.Close()
}

// once passes a remark to a method of the sink, unless it is a repetition.
func (s *redisServer) once(say func(string), remark string) {
	if !s.noted[remark] {
		s.noted[remark] = true
		say(remark)
	}
}

// pinIdentity adds the check that the same server answers, with the same data. It returns the
// answer to INFO, or "" if the server refuses that command.
func (s *redisServer) pinIdentity(ctx context.Context) (string, error) {
	info, err := s.conn.Info(ctx).Result()
	if isRefusal(err) {
		return "", s.pinConnection(ctx)
	}
	if err != nil {
		return "", err
	}
	s.info = info
	first, err := parseIdentity(info)
	if err != nil {
		return "", err
	}
	verify := func(answer *redis.Cmd) error {
		text, err := answer.Text()
		if err != nil {
			return err
		}
		s.info = text
		current, err := parseIdentity(text)
		if current != first {
			return errServerChanged
		}
		return err
	}
	s.checks = append(s.checks, redisCheck{command: []any{"info"}, verify: verify})
	return info, nil
}

// pinConnection is the weaker check for a user who may only read keys. Every user may send HELLO,
// whose answer has the role of the server and its number for this connection.
func (s *redisServer) pinConnection(ctx context.Context) error {
	s.once(s.sink.Omit, "the server rejects INFO, so other databases, functions and search indexes are not imported, "+
		"and a replica that lacks keys goes unnoticed: allow it, as with ACL SETUSER NAME +info")
	command := []any{"hello", 2}
	first, err := s.conn.Do(ctx, command...).Result()
	if isRefusal(err) {
		return nil
	}
	if err != nil {
		return err
	}
	verify := func(answer *redis.Cmd) error {
		if fmt.Sprint(answer.Val()) != fmt.Sprint(first) {
			return errServerChanged
		}
		return nil
	}
	s.checks = append(s.checks, redisCheck{command: command, verify: verify})
	return nil
}

// isRefusal reports whether the server lacks a command or forbids it. A passing state of the
// server, such as BUSY, is no refusal.
func isRefusal(err error) bool {
	answer, ok := errors.AsType[redis.Error](err)
	if !ok {
		return false
	}
	code, _, _ := strings.Cut(answer.Error(), " ")
	return code != "BUSY" && code != "LOADING" && code != "MASTERDOWN" && code != "TRYAGAIN"
}

// redisIdentity is the part of INFO that must stay the same during a scan.
type redisIdentity struct {
	runID string
	role  string
	// history names the data that a replica follows. It is empty for a primary, which takes a new
	// name for the same data when its first replica connects.
	history string
}

// parseIdentity reads an answer to INFO. It also returns an error if the server may lack keys.
func parseIdentity(info string) (redisIdentity, error) {
	fields := map[string]string{}
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[name] = value
	}
	identity := redisIdentity{runID: fields["run_id"], role: fields["role"]}
	if identity.role != "master" {
		identity.history = fields["master_replid"]
	}
	switch {
	case fields["master_link_status"] == "down":
		return identity, errReplicaCutOff
	case fields["loading"] == "1":
		return identity, errLoading
	}
	return identity, nil
}

// execute runs a pipeline, followed by the checks. A key that is missing or has another type is no error.
func (s *redisServer) execute(ctx context.Context, pipe redis.Pipeliner) error {
	answers := make([]*redis.Cmd, len(s.checks))
	for i, check := range s.checks {
		answers[i] = pipe.Do(ctx, check.command...)
	}
	commands, err := pipe.Exec(ctx)
	s.answered = s.now()
	// A failed check comes first, because it explains errors such as MOVED.
	for i, check := range s.checks {
		if answers[i].Val() == nil { // the command has failed, which is reported below
			continue
		}
		if err := check.verify(answers[i]); err != nil {
			return err
		}
	}
	if isFailure(err) {
		return err
	}
	for _, c := range commands {
		if isFailure(c.Err()) {
			return c.Err()
		}
	}
	return nil
}

func isFailure(err error) bool {
	return err != nil && !errors.Is(err, redis.Nil) && !redis.HasErrorPrefix(err, "WRONGTYPE")
}
