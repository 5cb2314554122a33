// SPDX-License-Identifier: Apache-2.0

package cdc

import "slices"

// loggedKey returns a table's key by the names that its columns have in the log, and false if that is uncertain.
// It gives those columns the catalog's nullability and defaults, which are part of a key's bytes and so decide its partition.
// identity has the columns that the log marks, for a replica identity of that kind.
func loggedKey(k key, current, logged []attribute, kind byte, identity []string) (_ key, isKnown bool) {
	var names []string
	sources := map[int]attribute{}
	isAmbiguous := false
	for _, name := range k.Columns {
		i := indexOfAttribute(current, name)
		if i < 0 { // The column was renamed between the two queries.
			return k, false
		}

		switch places := loggedPlaces(current, i, logged, k.ColumnList); {
		case len(places) == 1:
			names = append(names, logged[places[0]].Name)
			sources[places[0]] = current[i]
		case len(places) > 1:
			isAmbiguous = true
		case current[i].Generated || k.ColumnList: // The server does not send it.
			names = append(names, name)
		}
	}

	isComplete := len(names) == len(k.Columns)
	isIdentity := slices.Equal(slices.Sorted(slices.Values(identity)), slices.Sorted(slices.Values(names)))
	switch {
	case kind == 'd' && identity != nil && !isIdentity, kind == 'i' && (names == nil || (!isComplete && !isAmbiguous)):
		return key{Columns: identity}, true
	case !isComplete && (kind != 'd' || identity == nil):
		return key{}, !isAmbiguous && names == nil
	}

	for place, a := range sources {
		if a.Type == logged[place].Type {
			logged[place].NotNull, logged[place].Default = a.NotNull, a.Default
		}
	}
	k.Columns = names
	return k, true
}

// loggedPlaces returns the columns of the log that can be the catalog's column with an index. The log has no numbers of columns,
// but has them in that order. So a place is uncertain only by the earlier columns that are dropped or generated.
func loggedPlaces(current []attribute, index int, logged []attribute, hasColumnList bool) (places []int) {
	wanted := current[index]
	if named := indexOfAttribute(logged, wanted.Name); named >= 0 {
		return []int{named}
	}
	if hasColumnList || wanted.Generated {
		return nil
	}

	first := 0
	for _, a := range current[:index] {
		if !a.Generated {
			first++
		}
	}
	last := min(wanted.Number, len(logged)) - 1

	for place := first; place <= last; place++ {
		isOnlyPlace := first == wanted.Number-1
		if isOnlyPlace || (logged[place].Type == wanted.Type && indexOfAttribute(current, logged[place].Name) < 0) {
			places = append(places, place)
		}
	}
	return places
}

// hasSwappedNames reports whether a column of the key and another one have exchanged their names since the log's change.
// The key may have stayed with the column or with the name.
func hasSwappedNames(k key, current, logged []attribute) bool {
	for _, name := range k.Columns {
		now, then := indexOfAttribute(current, name), indexOfAttribute(logged, name)
		hasMoved := min(now, then) >= 0 && now != then && max(now, then) < min(len(current), len(logged))
		if hasMoved && current[then].Name == logged[now].Name {
			return true
		}
	}
	return false
}

func indexOfAttribute(attributes []attribute, name string) int {
	return slices.IndexFunc(attributes, func(a attribute) bool { return a.Name == name })
}
