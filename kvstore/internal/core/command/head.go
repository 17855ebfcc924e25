package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const headName = message.OperationPrefix + string(api.OpHead)

// opHead runs [api.OpHead]. Its row counts as a get, so a primary of release 1001d72 is sent one.
func opHead(tx *Tx, args message.Args) (message.Reply, error) {
	c, err := message.Operation(args)
	if err != nil {
		return message.Reply{}, err
	}
	item := tx.Head(c.Key)
	if err := checkCondition(c, item); err != nil {
		return message.Reply{}, err
	}
	r := &api.Result{Found: item.Found}
	tx.describe(r, c.Key, item)
	return message.Reply{Kind: message.Result, Result: r}, nil
}
