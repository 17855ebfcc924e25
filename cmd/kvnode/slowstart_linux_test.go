package main

import (
	"bufio"
	"net"
	"net/http"
	"testing"
)

func TestTheStoreGetsNoWriteOfATLSClientThatHasGivenUp(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	addr := listener.Addr().String()
	held := answerProbesDuring(listener, unstartedNode(t, slowStartToken), 0, func() {
		putWithTLS(t, addr, "/abandoned", "old").Close()
		putWithTLS(t, addr, "/patient", "new")
	})

	first, err := held.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	request, err := http.ReadRequest(bufio.NewReader(first))
	if err != nil {
		t.Fatal(err)
	}
	if request.URL.Path != "/patient" {
		t.Errorf("the first request is for %s", request.URL.Path)
	}
}
