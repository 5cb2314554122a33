// SPDX-License-Identifier: Apache-2.0

package gssapi

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gregor/internal/testing/assert"
)

// refusingKDC answers each request with an error. It returns a krb5.conf, and the requests that it has received.
func refusingKDC(t *testing.T) (configFile string, requests chan []byte) {
	kdc := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { kdc.Close() })
	refusal := messages.NewKRBError(grantingService("HOME"), "HOME", errorcode.KRB_AP_ERR_MODIFIED, "")
	response := assert.Must(refusal.Marshal())

	requests = make(chan []byte, 10)
	go func() {
		for conn, err := kdc.Accept(); err == nil; conn, err = kdc.Accept() {
			var size uint32
			binary.Read(conn, binary.BigEndian, &size)
			request, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
			requests <- request
			conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...))
			conn.Close()
		}
	}()
	text := "[libdefaults]\nudp_preference_limit = 1\n[realms]\nHOME = {\nkdc = " + kdc.Addr().String() + "\n}\n"
	return writeFile(t, t.TempDir(), "krb5.conf", text), requests
}

func TestTheFirstRequestHasNoEmptyPreauthenticationData(t *testing.T) {
	t.Parallel()
	s := testSettings(t)
	var requests chan []byte
	s.ConfigFile, requests = refusingKDC(t)
	_, err := serviceTicket(&s, "host")
	if len(requests) != 1 {
		t.Fatalf("the KDC got %d requests, want 1: %v", len(requests), err)
	}

	// The message type (field 2) must be followed by the body (field 4).
	if request := <-requests; !bytes.Contains(request, []byte{0xa2, 3, 2, 1, 10, 0xa4}) {
		t.Errorf("the request %x has the field padata, want none", request)
	}
}

func TestARefusedRequestIsRepeatedWithTheOlderEncryptionTypes(t *testing.T) {
	t.Parallel()
	file, requests := refusingKDC(t)
	client, service, now := parseName("alice", "HOME"), parseName("kafka/host", "HOME"), time.Now()
	ticket, key, err := messages.NewTicket(client.PrincipalName, "HOME", service.PrincipalName, "HOME",
		types.NewKrbFlags(), testKeys(), etypeID.AES256_CTS_HMAC_SHA1_96, 1, now, now, now, now)
	tgt := credential{client: client, ticket: ticket, key: assert.Must(key, err)}

	_, err = exchange(tgt, assert.Must(readConfig(file)), "HOME", service.PrincipalName)
	if err == nil || len(requests) != 2 {
		t.Fatalf("got %d requests and the error %v, want two and the KDC's error", len(requests), err)
	}
	for _, want := range [][]int32{encryptionTypes, {etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96}} {
		var request messages.TGSReq
		if err := request.Unmarshal(<-requests); err != nil || !slices.Equal(request.ReqBody.EType, want) {
			t.Errorf("got the types %v, want %v: %v", request.ReqBody.EType, want, err)
		}
	}
}
