package apitest

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Answer is the response of a node.
type Answer struct {
	Status int
	Header http.Header
	Body   map[string]any
}

// Code returns the code of an error, or nil.
func (a Answer) Code() any {
	detail, _ := a.Body["error"].(map[string]any)
	return detail["code"]
}

// Message returns the message of an error, or "".
func (a Answer) Message() string {
	detail, _ := a.Body["error"].(map[string]any)
	message, _ := detail["message"].(string)
	return message
}

// ReadAnswer reads the response to a request, and checks it against openapi.json.
func ReadAnswer(t *testing.T, req *http.Request, resp *http.Response) Answer {
	t.Helper()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if err := checkAnswer(req.Method, req.URL.EscapedPath(), resp, body); err != nil {
		t.Errorf("%s %s: %s: %v\n%s", req.Method, req.URL, resp.Status, err, body)
	}
	a := Answer{Status: resp.StatusCode, Header: resp.Header}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") && req.Method != http.MethodHead {
		if err := json.Unmarshal(body, &a.Body); err != nil {
			t.Fatalf("%s %s: %v", req.Method, req.URL, err)
		}
	}
	return a
}
