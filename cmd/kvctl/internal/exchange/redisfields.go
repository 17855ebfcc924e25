package exchange

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// This file finds the fields of hashes that expire, which Redis has since 7.4, and Valkey since 9.
// HGETALL and HSCAN return them like all others. In the cluster, only a whole key expires.

// ExpiringFields says what to do with the fields of a hash that expire.
type ExpiringFields string

// The choices. By default, [Redis.Read] names the keys and fails.
const (
	// KeepFields imports the fields without their expiry.
	KeepFields ExpiringFields = "keep"
	// DropFields imports the hash without these fields.
	DropFields ExpiringFields = "drop"
)

var errExpiringFields = errors.New("the hashes named above have fields that expire, and in the cluster only whole keys do: " +
	"use --expiring-fields keep to make these fields permanent, or --expiring-fields drop to leave them out")

// fieldTTLCommands tell the expiry of fields. A user may be allowed only one of them.
var fieldTTLCommands = []string{"hpttl", "httl", "hpexpiretime", "hexpiretime"}

// The answers of these commands for a field without an expiry.
const (
	fieldIsPermanent = -1
	fieldIsGone      = -2
)

// fieldProbe is how a server tells which fields expire.
type fieldProbe struct {
	tried bool
	// command is the one of fieldTTLCommands that works, or "".
	command string
	// forbidden is set if the server knows such a command, and the user may not run it.
	forbidden bool
}

// hashFields is some fields of a hash, sorted by what the server has said about their expiry.
type hashFields struct {
	// wanted are the fields to import.
	wanted []collection.Element
	// expiring is set if a field expires.
	expiring bool
	// changed is set if a field has expired or was deleted since it was read. It is not wanted.
	changed bool
}

// sortFields asks which fields of some records expire. Records of other types keep all their elements.
func (s *redisServer) sortFields(ctx context.Context, records []bulk.Record) ([]hashFields, error) {
	sorted := make([]hashFields, len(records))
	answers := make([]*redis.Cmd, len(records))
	pipe := s.conn.Pipeline()
	for i, r := range records {
		sorted[i].wanted = r.Part.Elements
		if s.probe.command == "" || r.Part.Type != valuetype.Hash || len(r.Part.Elements) == 0 {
			continue
		}
		command := []any{s.probe.command, r.Key, "fields", len(r.Part.Elements)}
		for _, e := range r.Part.Elements {
			command = append(command, e[0])
		}
		answers[i] = pipe.Do(ctx, command...)
	}
	if pipe.Len() == 0 {
		return sorted, nil
	}
	err := s.execute(ctx, pipe)
	for i := 0; i < len(records) && err == nil; i++ {
		if answers[i] != nil {
			sorted[i], err = s.sortByAnswer(records[i].Part.Elements, answers[i])
		}
	}
	return sorted, err
}

func (s *redisServer) sortByAnswer(fields []collection.Element, answer *redis.Cmd) (h hashFields, err error) {
	ttls, err := answer.Int64Slice()
	hasOtherType := answer.Err() != nil
	isGone := err == nil && len(ttls) == 0
	if hasOtherType || isGone {
		return hashFields{changed: true}, nil //nolint:nilerr // the caller reads the key again
	}
	if err != nil || len(ttls) != len(fields) {
		return h, errUnexpectedAnswer
	}
	for i, ttl := range ttls {
		switch ttl {
		case fieldIsGone:
			h.changed = true
		case fieldIsPermanent:
			h.wanted = append(h.wanted, fields[i])
		default:
			h.expiring = true
			if s.expiringFields != DropFields {
				h.wanted = append(h.wanted, fields[i])
			}
		}
	}
	return h, nil
}

// reportExpiring names a hash with fields that expire. remains says whether it has wanted fields.
func (s *redisServer) reportExpiring(r bulk.Record, remains bool) {
	switch {
	case s.expiringFields == KeepFields:
		s.sink.Adapt(r, "with expiring fields that become permanent")
	case s.expiringFields == DropFields && remains:
		s.sink.Adapt(r, "without their expiring fields")
	case s.expiringFields == DropFields:
		s.sink.Adapt(r, "skipped, because all fields of the hash expire")
	default:
		s.sink.Adapt(r, "with fields that expire")
		s.mustChoose = true
	}
}

// tryCommands finds out how the server tells which fields expire, by asking about a hash.
func (s *redisServer) tryCommands(ctx context.Context, key string) error {
	s.probe.tried = true
	for _, command := range fieldTTLCommands {
		err := s.conn.Do(ctx, command, key, "fields", 1, "any").Err()
		switch {
		case !isFailure(err):
			s.probe.command = command
			return nil
		case !isRefusal(err):
			return err
		case redis.HasErrorPrefix(err, "NOPERM"): // a server that lacks a command says so to every user
			s.probe.forbidden = true
		}
	}
	return nil
}

// prepareProbe precedes the reading of some hashes, of which key is one. It returns an error if
// their fields could become permanent unnoticed, unless the user has chosen that.
func (s *redisServer) prepareProbe(ctx context.Context, key string) error {
	if !s.probe.tried {
		if err := s.tryCommands(ctx, key); err != nil {
			return err
		}
	}
	if s.probe.command != "" {
		return nil
	}
	count := countExpiringHashes(s.info, s.database)
	if count == "0" || count == "" && !s.probe.forbidden {
		return nil
	}
	problem := "hashes may have fields that expire"
	if count != "" {
		problem = fmt.Sprintf("hashes have fields that expire (INFO counts %s)", count)
	}
	problem += ", and the server rejects HPTTL, which finds them"
	if s.expiringFields != KeepFields {
		return fmt.Errorf("%s: allow it for this user, as with ACL SETUSER NAME +hpttl, or use --expiring-fields keep to make such fields permanent", problem)
	}
	s.once(s.sink.Note, fmt.Sprintf("in database %d, %s; such fields become permanent", s.database, problem))
	return nil
}

// expiringHashes matches the line of a database in INFO. The first name is that of Redis, and the second that of Valkey.
var expiringHashes = regexp.MustCompile(`(?m)^db(\d+):.*\b(?:subexpiry|keys_with_volatile_items)=(\d+)`)

// countExpiringHashes returns the number of hashes with fields that expire, or "" if INFO does not tell it.
func countExpiringHashes(info string, database int) string {
	for _, m := range expiringHashes.FindAllStringSubmatch(info, -1) {
		if m[1] == strconv.Itoa(database) {
			return m[2]
		}
	}
	return ""
}
