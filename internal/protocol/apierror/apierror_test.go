// SPDX-License-Identifier: Apache-2.0

package apierror

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAnswer(t *testing.T) {
	t.Parallel()
	full := New(kerr.PolicyViolation, "%d partitions are too many", 9)
	for _, c := range []struct {
		err     error
		code    int16
		message string // "": none
	}{
		{kerr.NotController, 41, ""},
		{full, 44, "9 partitions are too many"},
		{fmt.Errorf("orders: %w", full), 44, "9 partitions are too many"},
		{fmt.Errorf("CreateTopics: %w: no route", kerr.RequestTimedOut), 7, "CreateTopics: " + kerr.RequestTimedOut.Error() + ": no route"},
		{fmt.Errorf("%w: 9", kerr.UnsupportedEndpointType), 115, kerr.UnsupportedEndpointType.Description + ": 9"},
		{fmt.Errorf("ask: %w", context.DeadlineExceeded), 7, "ask: context deadline exceeded"},
		{errors.New("disk on fire"), -1, "disk on fire"},
	} {
		code, message := Answer(c.err)
		if message == nil {
			message = new(string)
		}
		if code != c.code || code != Code(c.err) || *message != c.message {
			t.Errorf("%v: %d %q, want %d %q", c.err, code, *message, c.code, c.message)
		}
		if known := Kind(c.err) != nil; known != (c.code != -1) {
			t.Errorf("%v: one of Kafka's: %t", c.err, known)
		}
		// What an answer tells comes out of it unchanged.
		if again, text := Answer(FromAnswer(code, message)); again != code || text == nil || *text != *message {
			t.Errorf("%v: told on as %d %v", c.err, again, text)
		}
	}
	if code, message := Answer(nil); code != 0 || message != nil || Code(nil) != 0 {
		t.Errorf("nil: %d %v", code, message)
	}
	if err := FromAnswer(0, nil); err != nil {
		t.Error(err)
	}
	if code, message := Answer(FromAnswer(44, nil)); code != 44 || message != nil {
		t.Errorf("%d %v", code, message)
	}
}
