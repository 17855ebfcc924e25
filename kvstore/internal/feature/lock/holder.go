package lock

import (
	"encoding/json"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/clients"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// holderRecord says which client has acquired a lock, and when. It is stored as JSON: see [command.OnHolder].
type holderRecord struct {
	// Token identifies the acquisition. A record can outlive it, for example if a client deletes the lock's key.
	Token uint64 `json:"token"`
	// Acquired is a time on the cluster's clock, in milliseconds.
	Acquired uint64     `json:"acquired"`
	Holder   api.Holder `json:"holder"`
}

// newRecord returns the encoded record of an acquisition that happens now.
func (l *Locks) newRecord(token uint64, holder api.Holder) []byte {
	record := holderRecord{Token: token, Acquired: l.core.Replicas.Clock().Now(), Holder: holder}
	encoded, _ := json.Marshal(record) // plain data can always be encoded
	return encoded
}

// addHolder sets the holder and the age of a lock, if the encoded record belongs to its token.
func (l *Locks) addHolder(lock *api.Lock, encoded []byte) {
	var record holderRecord
	if json.Unmarshal(encoded, &record) != nil || record.Token != lock.Token {
		return
	}
	lock.Holder = &record.Holder
	lock.Age = max(0, int64(l.core.Replicas.Clock().Now()-record.Acquired))
}

// withRecord returns a command on the key of a lock, followed by the same command on its holder record. record is
// the value for a set. The second command is missing while some nodes may not know it.
func (l *Locks) withRecord(c api.Command, record []byte) []api.Command {
	if m := l.core.Cluster.Map(); m == nil || m.Protocol < protocol.LockHolders {
		return []api.Command{c}
	}
	return []api.Command{c, {Op: command.OnHolder(c.Op), Key: c.Key, Value: record, TTL: c.TTL}}
}

// requester describes the client that asks for a lock.
func requester(r *http.Request) api.Holder {
	sender := access.SenderOf(r, api.APIHTTP)
	return api.Holder{
		Name:    clients.ShownName(sender.Name),
		Process: clients.ShownName(r.Header.Get(kvwire.HeaderProcess)),
		User:    sender.User,
		Address: r.RemoteAddr,
	}
}

// hideHolder empties the holder of a lock unless the viewer is the same user or an admin, as in the slow requests.
func hideHolder(lock *api.Lock, viewer api.User) {
	if lock.Holder == nil || viewer.Role.Includes(api.RoleAdmin) {
		return
	}
	if viewer.Name == "" || viewer.Name != lock.Holder.User {
		lock.Holder = &api.Holder{Restricted: true}
	}
}
