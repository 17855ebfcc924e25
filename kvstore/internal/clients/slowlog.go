package clients

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Command is the part of a slow request that only SLOWLOG shows. It may have values, so it is never logged or sent
// to another node. It does not change once it is reported.
type Command struct {
	Args []string
	// ClientName is the name in CLIENT LIST, which may be longer than that of the request's sender.
	ClientName string
	// User is the user at the time of the command.
	User api.User
}

// SlowCommands returns the slow requests with a command of the selected users. The newest is first.
func (m *Monitor) SlowCommands(selects func(api.User) bool) (found []Entry) {
	m.slow.mu.Lock()
	defer m.slow.mu.Unlock()
	for _, entry := range slices.Backward(m.slow.above) {
		if entry.Command != nil && selects(entry.Command.User) {
			found = append(found, entry)
		}
	}
	return found
}

// ForgetCommands drops the commands of the selected users. Their requests stay in [Monitor.SlowRequests].
func (m *Monitor) ForgetCommands(selects func(api.User) bool) {
	m.slow.mu.Lock()
	defer m.slow.mu.Unlock()
	for i, entry := range m.slow.above {
		if entry.Command != nil && selects(entry.Command.User) {
			m.slow.above[i].Command = nil
		}
	}
}
