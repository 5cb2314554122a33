// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"errors"
	"testing"

	"gregor/internal/base/objstore"
	"gregor/internal/testing/assert"
)

// storeAnswering returns a store with objects, all of whose requests get an error unless that is nil.
func storeAnswering(t *testing.T, err error, keys ...string) *objstore.Memory {
	store := objstore.NewMemory()
	for _, key := range keys {
		put(t, store, key, []byte(key))
	}
	store.SetFaults(func(objstore.Operation, string) objstore.Fault { return objstore.Fault{Err: err} })
	return store
}

func TestObjectIsMissingOnlyIfBothStoresSaySo(t *testing.T) {
	t.Parallel()
	missing, busy := objstore.ErrNotFound, objstore.ErrBusy
	for _, c := range []struct{ own, uploads, want error }{
		{nil, busy, nil}, {missing, nil, nil}, {busy, nil, nil}, {missing, busy, busy}, {busy, missing, busy},
		{missing, missing, missing}, {missing, objstore.ErrNoBucket, missing},
	} {
		pair := storePair{storeAnswering(t, c.own, "c/a"), storeAnswering(t, c.uploads, "c/a")}
		if _, err := objstore.ReadAll(t.Context(), pair, "c/a", 10); !errors.Is(err, c.want) {
			t.Errorf("%v and %v give %v, want %v", c.own, c.uploads, err, c.want)
		}
	}
}

func TestPagesOfTwoStoresHaveEachObjectOnce(t *testing.T) {
	t.Parallel()
	pair := storePair{storeAnswering(t, nil, "c/a", "c/c", "c/d"), storeAnswering(t, nil, "c/a", "c/b", "c/e")}
	for after, want := range map[string]string{"": "ab", "b": "cd", "d": "e"} {
		got := ""
		for _, o := range assert.Must(pair.List(t.Context(), "c/", after, 2)) {
			got += o.Name
		}
		assert.Equal(t, "the page after "+after, got, want)
	}
}
