// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/storehttp"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

// The test of package storetest runs against MinIO, in the interop suite clients.

var withKey = map[string]string{"aws.access.key.id": "user", "aws.secret.access.key": "password"}

func settingsFor(endpoint string, more map[string]string) config.ObjectStore {
	values := map[string]string{"url": "s3://bucket/p", "store.url": endpoint, "s3.region": "us-east-1"}
	maps.Copy(values, more)
	return assert.Must(config.ParseStore("", values))
}

func openIn(network *mockhttp.Network, c config.ObjectStore) (objstore.Store, error) {
	transport := assert.Must(storehttp.NewTransport(c))
	transport.DialContext = network.Dial
	return openWith(c, transport)
}

func storeAt(t *testing.T, handler http.HandlerFunc) objstore.Store {
	network := mockhttp.New(t)
	return assert.Must(openIn(network, settingsFor(network.Serve(handler), withKey)))
}

func TestErrorsHaveTheirCauseAndTheStoresWords(t *testing.T) {
	for _, c := range []struct {
		status        int
		code, message string
		want          error
	}{
		{404, "NoSuchKey", "none", objstore.ErrNotFound},
		{404, "NoSuchBucket", "none", objstore.ErrNoBucket},
		{403, "RequestTimeTooSkewed", "late", objstore.ErrClock},
		{403, "SignatureDoesNotMatch", "wrong", objstore.ErrDenied},
		{403, "InvalidObjectState", "not in this storage class", objstore.ErrArchived},
		{403, "AccessDenied", "role/x may not perform: kms:Decrypt on key/y", objstore.ErrEncryptionKey},
		{403, "AccessDenied", "role/kms-admin may not perform: s3:GetObject", objstore.ErrDenied},
		{400, "KMS.DisabledException", "key/y is disabled", objstore.ErrEncryptionKey},
		{403, "RetentionPolicyNotMet", "until May", objstore.ErrLocked},
		{501, "NotImplemented", "KMS is not configured", objstore.ErrUnsupported},
		{507, "XMinioStorageFull", "full", objstore.ErrFull},
		{503, "SlowDown", "slower", objstore.ErrBusy},
	} {
		s := storeAt(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message><Details>from\nGoogle</Details></Error>", c.code, c.message)
		})

		want := fmt.Sprintf("s3://bucket/p/k: %v (%d %s: %s from Google)", c.want, c.status, c.code, c.message)
		_, readErr := s.Get(t.Context(), "k", 0, -1)
		for _, err := range []error{readErr, s.Put(t.Context(), "k", strings.NewReader("x"))} {
			if !errors.Is(err, c.want) || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
	}
}

func TestWrongResponsesAreNoDamage(t *testing.T) {
	s := storeAt(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "10")
		w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
		fmt.Fprint(w, "12345")
	})

	if _, err := objstore.ReadAll(t.Context(), s, "k", 10); !errors.Is(err, storehttp.ErrBrokenResponse) {
		t.Errorf("a broken connection: got %v, want %v", err, storehttp.ErrBrokenResponse)
	}
	if _, err := s.Get(t.Context(), "k", 2, 3); !errors.Is(err, objstore.ErrUnsupported) {
		t.Errorf("an ignored range: got %v, want %v", err, objstore.ErrUnsupported)
	}
}

func TestShortPagesHideNoDirectory(t *testing.T) {
	s := storeAt(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "<ListBucketResult>")
		defer fmt.Fprint(w, "</ListBucketResult>")
		if !r.URL.Query().Has("continuation-token") {
			fmt.Fprint(w, "<IsTruncated>true</IsTruncated><NextContinuationToken>x</NextContinuationToken><Contents><Key>p/a</Key></Contents>")
			return
		}
		for i := range 999 {
			fmt.Fprintf(w, "<Contents><Key>p/c%03d</Key></Contents>", i)
		}
		fmt.Fprint(w, "<CommonPrefixes><Prefix>p/b/</Prefix></CommonPrefixes>")
	})

	for limit, want := range map[int]string{1: "[{a 0}]", 3: "[{a 0} {b/ 0} {c000 0}]"} {
		got, err := s.List(t.Context(), "", "", limit)
		assert.Result(t, "listing", fmt.Sprint(got), err, want)
	}
}

// receiveSlowly serves one upload, with a pause after each 64 KiB.
func receiveSlowly(conn net.Conn, pause time.Duration) {
	defer conn.Close()
	req, err := http.ReadRequest(bufio.NewReader(conn))
	for err == nil {
		time.Sleep(pause)
		_, err = io.CopyN(io.Discard, req.Body, 64<<10)
	}
	fmt.Fprint(conn, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
}

func TestOnlyAnUploadThatStallsIsCancelled(t *testing.T) {
	for pause, want := range map[time.Duration]error{10 * time.Second: nil, time.Minute: objstore.ErrBusy} {
		synctest.Test(t, func(t *testing.T) {
			inMemory := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go receiveSlowly(server, pause)
				return client, nil
			}}
			s := objstore.WithTimeout(assert.Must(openWith(settingsFor("http://pipe.invalid", withKey), inMemory)), 30*time.Second)

			if err := s.Put(t.Context(), "k", bytes.NewReader(make([]byte, 1<<20))); !errors.Is(err, want) {
				t.Errorf("with pauses of %v: got %v, want %v", pause, err, want)
			}
			time.Sleep(time.Hour) // The server ends.
		})
	}
}
