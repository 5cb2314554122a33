// SPDX-License-Identifier: Apache-2.0

package meta

import "gregor/internal/base/tree"

// AsFenced returns the same version of the metadata with a broker marked as fenced. It is for answers to clients, not for decisions.
func (i *Image) AsFenced(id int32) *Image {
	b := i.Broker(id)
	if b == nil || b.Fenced {
		return i
	}

	fenced, next := *b, *i
	fenced.Fenced = true
	next.brokers = tree.Put(i.brokers, &tree.Owner{}, id, &fenced)
	return &next
}
