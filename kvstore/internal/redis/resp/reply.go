package resp

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"

// replyOf returns a list of strings, integers and replies.
func replyOf(items ...any) reply {
	list := message.List()
	for _, item := range items {
		switch item := item.(type) {
		case string:
			list.Items = append(list.Items, message.Value(item))
		case int:
			list.Items = append(list.Items, message.Number(item))
		case reply:
			list.Items = append(list.Items, item)
		}
	}
	return list
}

// mapOf is like replyOf, for names and values in turn.
func mapOf(items ...any) reply { return reply{Kind: message.Map, Items: replyOf(items...).Items} }

func text(report string) reply { return reply{Kind: message.Text, Bytes: []byte(report)} }
