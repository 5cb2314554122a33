// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"testing"

	"github.com/jcmturner/gokrb5/v8/messages"

	"gregor/internal/testing/assert"
)

// readRequest returns the first request to a KDC, and closes its connection without a response.
func readRequest(kdc net.Listener) []byte {
	conn, err := kdc.Accept()
	if err != nil {
		return nil
	}
	defer conn.Close()

	var size uint32
	if binary.Read(conn, binary.BigEndian, &size) != nil {
		return nil
	}
	request, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
	return request
}

func TestTheFirstRequestHasNoEmptyPreauthenticationData(t *testing.T) {
	kdc := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	requests := make(chan []byte, 1)
	go func() { requests <- readRequest(kdc) }()

	s := testSettings(t)
	s.ConfigFile = writeFile(t, t.TempDir(), "krb5.conf",
		"[libdefaults]\nudp_preference_limit = 1\n[realms]\nHOME = {\nkdc = "+kdc.Addr().String()+"\n}\n")
	_, err := serviceTicket(&s, "host")
	kdc.Close()

	request := <-requests
	if new(messages.ASReq).Unmarshal(request) != nil {
		t.Fatalf("the KDC got no AS-REQ: %v", err)
	}
	// The message type (field 2) must be followed by the body (field 4).
	if typeThenBody := []byte{0xa2, 3, 2, 1, 10, 0xa4}; !bytes.Contains(request, typeThenBody) {
		t.Errorf("the request %x has the field padata, want none", request)
	}
}
