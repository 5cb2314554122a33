// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"testing"

	"gregor/internal/client/bykey"
	"gregor/internal/protocol/extension"
	"gregor/internal/testing/assert"
)

func TestPageTokenFitsOnlyItsRead(t *testing.T) {
	id, key := [16]byte{1}, []byte("a")
	scope := tokenScope(id, bykey.Query{Key: key})
	rest := []bykey.Range{{To: extension.ToEnd}, {Partition: 7, From: 5, To: 1 << 40, Continues: true, CatchUp: -1}}
	token := pageToken{last: -1, rest: rest}
	text := token.encode(scope)
	assert.Equal(t, "the token", assert.Must(parsePageToken(text, scope)), token)

	wrong := []string{
		token.encode(tokenScope([16]byte{2}, bykey.Query{Key: key})),
		token.encode(tokenScope(id, bykey.Query{Key: key, Backward: true})),
		token.encode(tokenScope(id, bykey.Query{})),
		pageToken{rest: []bykey.Range{{}, {}}}.encode(scope),
		pageToken{rest: []bykey.Range{{From: -1}}}.encode(scope),
	}
	for n := range len(text) {
		wrong = append(wrong, text[:n])
	}
	for _, text := range wrong {
		_, err := parsePageToken(text, scope)
		assert.Result(t, text, "", err, "error: page_token")
	}
}
