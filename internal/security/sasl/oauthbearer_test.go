// SPDX-License-Identifier: Apache-2.0

package sasl

import (
	"errors"
	"strings"
	"testing"
)

// bearerLogin tells whether a message logs in. The only valid token is "tweety".
func bearerLogin(t *testing.T, message string) bool {
	s := NewOAuthBearer(func(token string) (string, Attributes, error) {
		if token != "tweety" {
			return "", Attributes{}, errors.New("invalid")
		}
		return "a,b", Attributes{}, nil
	})
	_, done, err := s.Step([]byte(message))
	if done != (err == nil) || done != (s.User() == "a,b") || (done && !strings.Contains(message, "tweety")) {
		t.Errorf("%q: %v, %q, %v", message, done, s.User(), err)
	}
	if _, _, err := s.Step([]byte(bearerMessage)); err == nil {
		t.Error("a second message is accepted")
	}
	return done
}

const bearerMessage = "n,,\x01auth=Bearer tweety\x01\x01"

func TestBearerMessages(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]bool{
		bearerMessage: true,
		"n,a=a=2Cb,^host=x^auth=bearer  tweety^port=1^^":                        true,
		"n,a=admin,^auth=Bearer tweety^^":                                       false,
		"p=tls-unique,,^auth=Bearer tweety^^":                                   false,
		"n,,^auth=Basic tweety^^":                                               false,
		"n,,^auth=Bearer x^^":                                                   false,
		"n,,^auth=Bearer x^auth=Bearer tweety^^":                                false,
		"n,,^auth=Bearer tweety^x^^":                                            false,
		"n,,^host=tweety^^":                                                     false,
		"n,,^auth=Bearer tweety^x=" + strings.Repeat("x", MaxTokenBytes) + "^^": false,
	} {
		if bearerLogin(t, strings.ReplaceAll(message, "^", "\x01")) != want {
			t.Errorf("%.60q: want %v", message, want)
		}
	}
	for n := range len(bearerMessage) {
		if bearerLogin(t, bearerMessage[:n]) {
			t.Errorf("%d bytes are accepted", n)
		}
	}
}

func FuzzOAuthBearer(f *testing.F) {
	f.Add(bearerMessage)
	f.Fuzz(func(t *testing.T, message string) { bearerLogin(t, message) })
}
