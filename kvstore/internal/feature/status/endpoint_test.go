package status

import (
	"errors"
	"net/http"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestOnlyThePrimaryCallsTheOutcomeOfAVerificationUnknown(t *testing.T) {
	ofPrimary, err := api.Marshal(api.ErrorBody{Error: api.Errorf(api.CodeOutcomeUnknown, "internal error")})
	if err != nil {
		t.Fatal(err)
	}
	for body, want := range map[string]bool{string(ofPrimary): true, "not JSON": false} {
		err := verifyEndpoint.DecodeError(&peer.Refusal{Status: http.StatusGatewayTimeout, Body: []byte(body)})
		if errors.Is(err, api.ErrOutcomeUnknown) != want {
			t.Errorf("%s: %v", body, err)
		}
	}
}
