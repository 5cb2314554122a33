// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func TestRefusedCopyPassesThroughTheBroker(t *testing.T) {
	for _, c := range []struct {
		status     int
		code, want string
	}{
		{501, "NotImplemented", "written"},
		{403, "AccessDenied", "written"},
		{400, "InvalidRequest", "written"},
		{200, "AccessDenied", "written"},
		{404, "NoSuchKey", "error: does not exist"},
		{503, "SlowDown", "error: overloaded"},
	} {
		var written atomic.Bool
		s := storeAt(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.Header.Get("X-Amz-Copy-Source") != "":
				w.WriteHeader(c.status)
				fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message></Error>", c.code)
			case r.Method == http.MethodGet && r.URL.Path == "/bucket/p/from":
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				fmt.Fprint(w, "the content")
			case r.Method == http.MethodPut && r.URL.Path == "/bucket/p/to":
				body, _ := io.ReadAll(r.Body)
				written.Store(strings.Contains(string(body), "the content"))
			}
		})

		err := s.Copy(t.Context(), "from", "to")
		assert.Result(t, fmt.Sprint(c.status, c.code), map[bool]string{true: "written"}[written.Load()], err, c.want)
	}
}

func TestRefusedHeaderIsNamed(t *testing.T) {
	for _, part := range []string{
		"<Header>x-amz-acl</Header>", "<RequestId>1</RequestId><ArgumentName>x-amz-acl</ArgumentName><ArgumentValue>hunter2</ArgumentValue>",
	} {
		s := storeAt(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, "<Error><Code>InvalidArgument</Code><Message>No.</Message>%s</Error>", part)
		})
		assert.Result(t, part, "", s.Put(t.Context(), "k", strings.NewReader("x")), "error: (400 InvalidArgument: No. Refused: x-amz-acl)")
	}
}
