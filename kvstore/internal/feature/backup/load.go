package backup

import (
	"bytes"
	"encoding/json"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// This file serves the routes that write and compare collections. They only translate, to the
// commands [command.Load] and [command.Digest].

// maxLoadItems limits the words and the other fields in a body. One entry of a stream may have as many words
// as a request has arguments.
const maxLoadItems = limits.MaxItems + 8*kvwire.MaxLoadParts

func (s *Service) postLoad(w http.ResponseWriter, r *http.Request) {
	rest.Respond(w, struct{}{}, s.load(w, r))
}

func (s *Service) load(w http.ResponseWriter, r *http.Request) error {
	var body api.LoadRequest
	if err := readJSON(w, r, &body); err != nil {
		return err
	}
	id, err := rest.RequestID(r.Header)
	if err != nil {
		return err
	}
	request := message.Request{ID: access.From(r.Context()).Scope(id)}
	for _, part := range body.Parts {
		request.Commands = append(request.Commands, message.Args{[]byte(command.Load), part.Key, command.LoadArgument(part)})
	}
	_, err = s.execute(r, request)
	return err
}

func (s *Service) postDigests(w http.ResponseWriter, r *http.Request) {
	answer, err := s.digests(w, r)
	rest.Respond(w, answer, err)
}

func (s *Service) digests(w http.ResponseWriter, r *http.Request) (answer api.DigestAnswer, err error) {
	var body api.DigestRequest
	if err := readJSON(w, r, &body); err != nil {
		return answer, err
	}
	var request message.Request
	for _, query := range body.Queries {
		encoded, _ := api.Marshal(query) // plain data can always be encoded
		request.Commands = append(request.Commands, message.Args{[]byte(command.Digest), query.Key, encoded})
	}
	replies, err := s.execute(r, request)
	if err != nil {
		return answer, err
	}
	answer.Digests = make([]api.Digest, len(replies))
	for i, reply := range replies {
		if err := json.Unmarshal(reply.Bytes, &answer.Digests[i]); err != nil {
			return answer, err
		}
	}
	return answer, nil
}

func readJSON(w http.ResponseWriter, r *http.Request, body any) error {
	text, err := rest.ReadBody(w, r, api.MaxLargeLoadJSON)
	if err != nil {
		return err
	}
	// An empty word takes three bytes here, and 24 when it is decoded. Base64 has no commas.
	if bytes.Count(text, []byte(",")) > maxLoadItems {
		return api.Errorf(api.CodeTooLarge, "body: it has more than %d words: split the request", limits.MaxItems)
	}
	if err := api.Unmarshal(text, body); err != nil {
		return api.Errorf(api.CodeBadRequest, "body: %v", err)
	}
	return nil
}

// execute runs commands with the rights and in the database of an HTTP request.
func (s *Service) execute(r *http.Request, request message.Request) ([]message.Reply, error) {
	if count := len(request.Commands); count == 0 || count > kvwire.MaxLoadParts {
		code := api.CodeTooLarge
		if count == 0 {
			code = api.CodeBadRequest
		}
		return nil, api.Errorf(code, "body: it names %d keys, use 1 to %d", count, kvwire.MaxLoadParts)
	}
	client, err := access.ClientOf(r)
	if err != nil {
		return nil, err
	}
	client.NoForward = false // the keys of a load may be in any partitions
	caller := client.NewCaller(r.Context())
	defer caller.Task.Close()
	return s.core.Router.Do(caller, request)
}
