// SPDX-License-Identifier: Apache-2.0

package storehttp

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

func TestRefusalsAreOneBoundedLine(t *testing.T) {
	for want, err := range map[string]error{
		"the store answers with an error (502 Bad Gateway: a [2J b)": Refusal(nil, 502, "502 Bad Gateway", "a\x1b[2J\r\n b"),
		"the store does not support the request (501)":               Refusal(nil, 501, "", ""),
		"the store is overloaded or too slow (429 X)":                Refusal(nil, 429, "X", " "),
	} {
		assert.Equal(t, "message", err.Error(), want)
	}

	if n := len(Refusal(nil, 400, "X", strings.Repeat("a", 1<<20)).Error()); n > 1000 {
		t.Errorf("the message has %d bytes, want at most 1000", n)
	}
}

func TestContentIsSplitAtThePartSize(t *testing.T) {
	splitter := Splitter{PartBytes: 3}
	for content, want := range map[string]string{"": "whole ", "ab": "whole ab", "abc": "abc,", "abcdefg": "abc,def,g,"} {
		var got strings.Builder
		whole := func(r *io.SectionReader) error {
			fmt.Fprintf(&got, "whole %s", assert.Must(io.ReadAll(r)))
			return nil
		}
		err := splitter.Upload(strings.NewReader(content), whole, func(parts Parts) error {
			for part := range parts {
				fmt.Fprintf(&got, "%s,", assert.Must(io.ReadAll(part)))
			}
			return nil
		})
		assert.Result(t, content, got.String(), err, want)
	}
}

func TestTokenRequestsTakeTheNextRoute(t *testing.T) {
	network := mockhttp.New(t)
	echo, truststore := network.ServeTLS(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.FormValue("token")) })
	refusing := assert.Must(NewTransport(config.ObjectStore{Proxy: network.Serve(http.NotFound)}))
	trusting := assert.Must(NewTransport(config.ObjectStore{Truststore: truststore}))

	for want, client := range map[string]*http.Client{
		"x":                {Transport: routes{refusing, trusting}},
		"error: Not Found": CredentialsClient(refusing),
	} {
		var got []byte
		resp, err := client.PostForm(echo, map[string][]string{"token": {"x"}})
		if err == nil {
			got, err = io.ReadAll(resp.Body)
			resp.Body.Close()
		}
		assert.Result(t, "response", string(got), err, want)
	}
}

func TestWrongTruststoreNamesItsSetting(t *testing.T) {
	_, err := NewTransport(config.ObjectStore{SettingPrefix: "other.", Truststore: mockhttp.New(t).File("text")})
	assert.Result(t, "transport", "", err, "error: other.ssl.truststore.location: ")
}
