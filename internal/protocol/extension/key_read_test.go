// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"encoding/hex"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

func TestTheBytesOfAKeyQueryStay(t *testing.T) {
	for want, query := range map[string]KeyQuery{
		"010000000200000000000000036b": {Key: []byte("k"), Backward: true, Limit: 2, Before: 3},
		"00000000007fffffffffffffff":   {Key: []byte{}, Before: ToEnd},
	} {
		assert.Equal(t, "bytes", hex.EncodeToString(query.Append(nil)), want)

		var tags kmsg.Tags
		query.Set(&tags)
		got, found, err := FindKeyQuery(&tags)
		assert.NoError(t, err)
		assert.Equal(t, "found", found, true)
		assert.Equal(t, "query", got, query)
	}
}

func TestMalformedKeyQueriesAreRefused(t *testing.T) {
	for name, content := range map[string][]byte{
		"short":           make([]byte, keyQueryHeaderSize-1),
		"unknown flag":    append([]byte{2}, make([]byte, keyQueryHeaderSize)...),
		"negative limit":  KeyQuery{Limit: -1}.Append(nil),
		"negative offset": KeyQuery{Before: -1}.Append(nil),
	} {
		if _, err := ParseKeyQuery(content); !errors.Is(err, kerr.InvalidRequest) {
			t.Errorf("%s: %v, want INVALID_REQUEST", name, err)
		}
	}
}

func TestAKeyPageIsAbsentWholeOrAnError(t *testing.T) {
	var tags kmsg.Tags
	if _, found, err := FindKeyPage(&tags); found || err != nil {
		t.Errorf("without the tag: %v, %v; want no page", found, err)
	}

	page := KeyPage{Reached: 1, End: 2, Done: true, Conditional: true}
	assert.Equal(t, "bytes", hex.EncodeToString(page.Append(nil)), "0500000000000000010000000000000002")
	page.Set(&tags)
	if got, found, err := FindKeyPage(&tags); got != page || !found || err != nil {
		t.Errorf("%v, %v, %v; want %v", got, found, err, page)
	}

	tags.Set(TagKeyPage, make([]byte, keyPageSize-1))
	if _, _, err := FindKeyPage(&tags); err == nil {
		t.Error("a short page is accepted")
	}
}
