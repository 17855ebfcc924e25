package identity

import (
	"crypto/ecdsa"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
)

// A browser cannot prove that it knows the token of the cluster, and must not send it: whoever
// reads it can join. So the console of a cluster without users has a token of its own.

// consoleTokenBytes is the length of that token before it is encoded.
const consoleTokenBytes = 20

// ConsoleToken returns the token that opens the HTTP API of clusterkit to a browser. It follows
// from the key of the authority, and does not reveal that key.
func (a *Authority) ConsoleToken() (string, error) {
	key, ok := a.key.(*ecdsa.PrivateKey)
	if !ok {
		return "", fmt.Errorf("the key of the authority is a %T", a.key)
	}
	secret, err := key.Bytes()
	if err != nil {
		return "", err
	}
	token, err := hkdf.Key(sha256.New, secret, nil, "clusterkit console", consoleTokenBytes)
	return hex.EncodeToString(token), err
}

// FromConsole reports whether a request has arrived over TLS, with the console token of one of the
// current tokens.
func (k *Keyring) FromConsole(r *http.Request) bool {
	sent, found := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !found || !PeerOf(r).Secure {
		return false
	}
	k.mu.Lock()
	authorities := k.authorities
	k.mu.Unlock()
	for _, a := range authorities {
		token, err := a.ConsoleToken()
		if err == nil && subtle.ConstantTimeCompare([]byte(sent), []byte(token)) == 1 {
			return true
		}
	}
	return false
}
