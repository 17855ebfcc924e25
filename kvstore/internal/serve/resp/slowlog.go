package resp

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The limits are those of Redis. They keep the log below 1 MiB.
const (
	slowLogEntries  = 128
	slowLogArgs     = 32
	slowLogArgBytes = 128
	// slowLogPage is the number of entries that SLOWLOG GET returns without a count.
	slowLogPage = 10
)

var slowLogSubcommands = map[string]*int{"get": new(-2), "len": new(2), "reset": new(2), "help": new(2)}

var slowLogHelp = []string{
	"SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
	"GET [<count>]",
	"    Return the newest <count> entries of this node (default: 10, -1 for all).",
	"    An entry has: id, timestamp, time in microseconds, arguments,",
	"    client IP and port, client name.",
	"LEN",
	"    Return the number of entries.",
	"RESET",
	"    Remove the entries.",
	"HELP",
	"    Print this help.",
}

// slowLog has the latest slow commands of this node's clients.
type slowLog struct {
	threshold atomic.Int64 // a time.Duration

	mu      sync.Mutex
	entries []*slowEntry // the oldest first
	nextID  int
}

// slowEntry is a slow command. It does not change once it is in the log.
type slowEntry struct {
	id            int
	ended         time.Time
	took          time.Duration
	args          []string
	address, name string
	user          api.User
}

// SetSlowRequest sets the time from which on a command enters the slow log. 0 turns the log off.
func (s *Server) SetSlowRequest(d time.Duration) { s.slowLog.threshold.Store(int64(d)) }

func (l *slowLog) isSlow(took time.Duration) bool {
	threshold := time.Duration(l.threshold.Load())
	return threshold > 0 && took >= threshold
}

// add gives the entry its ID, and drops the oldest one if the log is full.
func (l *slowLog) add(entry *slowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry.id = l.nextID
	l.nextID++
	if len(l.entries) == slowLogEntries {
		l.entries = slices.Delete(l.entries, 0, 1)
	}
	l.entries = append(l.entries, entry)
}

// find returns the entries that match, the newest first.
func (l *slowLog) find(matches func(*slowEntry) bool) (found []*slowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, entry := range slices.Backward(l.entries) {
		if matches(entry) {
			found = append(found, entry)
		}
	}
	return found
}

func (l *slowLog) remove(matches func(*slowEntry) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = slices.DeleteFunc(l.entries, matches)
}

// logSlow adds a command of this client to the slow log. An EXEC gets its commands as arguments.
func (c *client) logSlow(start commandStart, exec *transaction, took time.Duration) {
	shown := shownArgs(start.args, start.count)
	if exec != nil {
		shown = shownTransaction(start.args[0], exec.commands)
	}
	c.server.slowLog.add(&slowEntry{
		ended:   time.Now(),
		took:    took,
		args:    shown,
		address: c.origin.remote,
		name:    strings.Clone(shortName(c.name)),
		user:    c.user(),
	})
}

// shownArgs returns a command as the log shows it. a has at least the first slowLogArgs of its count
// arguments.
func shownArgs(a args, count int) []string {
	a = withoutSecrets(a[:min(count, slowLogArgs)])
	shown := make([]string, len(a))
	for i, arg := range a {
		shown[i] = string(arg[:min(len(arg), slowLogArgBytes)])
		if more := len(arg) - slowLogArgBytes; more > 0 {
			shown[i] += fmt.Sprintf("... (%d more bytes)", more)
		}
	}
	if count > slowLogArgs {
		shown[slowLogArgs-1] = fmt.Sprintf("... (%d more arguments)", count-slowLogArgs+1)
	}
	return shown
}

// shownTransaction returns the name of EXEC, and then the name and first argument of each command.
func shownTransaction(exec []byte, commands []args) []string {
	a := args{exec}
	for _, queued := range commands[:min(len(commands), slowLogArgs)] {
		beginning := withoutSecrets(queued[:min(len(queued), 2)])
		a = append(a, bytes.Join(beginning, []byte(" ")))
	}
	return shownArgs(a, 1+len(commands))
}

// withoutSecrets replaces the arguments that may be a token, also in a command with a mistake.
func withoutSecrets(a args) args {
	isHello := command.Is(a[0], "HELLO")
	if !isHello && !command.Is(a[0], "AUTH") {
		return a
	}
	a = slices.Clone(a)
	for i := 1; i < len(a); i++ {
		if !isHello || !isHelloWord(a[i]) {
			a[i] = []byte("(redacted)")
		}
	}
	return a
}

func isHelloWord(arg []byte) bool {
	return string(arg) == "2" || string(arg) == "3" || command.Is(arg, "AUTH") || command.Is(arg, "SETNAME")
}

// slowLogCommand implements SLOWLOG, for the entries that the client may see.
func (c *client) slowLogCommand(a args) (reply, error) {
	log := &c.server.slowLog
	viewer := c.viewer()
	visible := func(entry *slowEntry) bool { return viewer.seesCommandOf(entry.user) }
	switch strings.ToLower(string(a[1])) {
	case "get":
		return slowLogReply(log.find(visible), a)
	case "len":
		return message.Number(len(log.find(visible))), nil
	case "reset":
		if c.session != nil {
			if err := c.session.Check(api.RoleOperator); err != nil {
				return reply{}, err
			}
		}
		log.remove(visible)
		return message.OK, nil
	default:
		help := message.List()
		for _, line := range slowLogHelp {
			help.Items = append(help.Items, message.Word(line))
		}
		return help, nil
	}
}

// slowLogReply returns the reply to SLOWLOG GET [count].
func slowLogReply(entries []*slowEntry, a args) (reply, error) {
	if len(a) > 3 {
		return reply{}, refusal(fmt.Sprintf("ERR unknown subcommand or wrong number of arguments for '%s'. Try SLOWLOG HELP.", a[1]))
	}
	count := int64(slowLogPage)
	if len(a) == 3 {
		var err error
		count, err = command.Integer(a[2])
		if err != nil || count < -1 {
			return reply{}, refusal("ERR count should be greater than or equal to -1")
		}
	}
	if count >= 0 && count < int64(len(entries)) {
		entries = entries[:count]
	}
	list := message.List()
	for _, entry := range entries {
		list.Items = append(list.Items, entry.reply())
	}
	return list, nil
}

func (e *slowEntry) reply() reply {
	arguments := message.List()
	for _, arg := range e.args {
		arguments.Items = append(arguments.Items, message.Value(arg))
	}
	return replyOf(e.id, message.Number(e.ended.Unix()), message.Number(e.took.Microseconds()), arguments, e.address, e.name)
}
