// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"strings"
	"testing"
)

func itemsDefinition() definition {
	files := map[uint32]string{itemsOID: "1", 5: "1"}
	return definition{OID: itemsOID, Key: []string{"id"}, Files: files, Columns: map[string]columnDefinition{
		"id": {Type: "integer", Version: "1"}, "mood": {Type: "mood", Version: "1", Parts: map[uint32]string{1: "sad"}},
	}}
}

func TestWhatFollowsFromAChangedDefinition(t *testing.T) {
	const nothing, read = "nothing", "a snapshot"
	alterKey := func(d *definition) { d.Columns["id"] = columnDefinition{Type: "integer", Version: "2"} }
	for name, c := range map[string]struct {
		change func(*definition)
		want   string
	}{
		"VACUUM FULL":           {func(d *definition) { d.Files[itemsOID] = "2" }, nothing},
		"a dropped column":      {func(d *definition) { delete(d.Columns, "mood") }, nothing},
		"a new label":           {func(d *definition) { d.Columns["mood"].Parts[2] = "glad" }, nothing},
		"a renamed label":       {func(d *definition) { d.Columns["mood"].Parts[1] = "blue" }, read},
		"a new column":          {func(d *definition) { d.Columns["more"] = columnDefinition{Version: "2"} }, read},
		"a new partition":       {func(d *definition) { d.Files[6] = "1" }, nothing},
		"a default for the key": {alterKey, read},
		"a rewritten key":       {func(d *definition) { alterKey(d); d.Files[itemsOID] = "2" }, "may have been rewritten"},
		"another key":           {func(d *definition) { d.Key = nil }, "its key has changed"},
		"another type":          {func(d *definition) { d.Columns["mood"] = columnDefinition{Type: "text"} }, "from mood to text"},
		"a truncated partition": {func(d *definition) { d.Files[5] = "2" }, read},
		"a dropped partition":   {func(d *definition) { delete(d.Files, 5) }, "dropped or detached"},
		"a returned partition":  {func(d *definition) { d.Files[5] = "1.7" }, "dropped or detached"},
		"another table":         {func(d *definition) { d.OID++ }, "taken its name"},
		"a gap in publishing":   {func(d *definition) { d.Membership = "2" }, "deletes may be missing"},
	} {
		old, now := itemsDefinition(), itemsDefinition()
		c.change(&now)
		got := old.obstacle(now, false)
		if got == "" {
			got = map[bool]string{false: nothing, true: read}[old.follow(now).Unread]
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s gives %q, want %q", name, got, c.want)
		}
	}
}

// The value is that of left(md5('abc'), 8) in PostgreSQL. Another digest would make a stored definition look like a changed publication.
func TestTheDigestOfAPublicationIsTheStoredOne(t *testing.T) {
	if got := settingsDigest("abc"); got != "90015098" {
		t.Errorf("got %s, want 90015098", got)
	}
}

func TestADefinitionPassesOnAllItsDoubts(t *testing.T) {
	d := itemsDefinition()
	d.doubts = doubts{keyFindings{1, "a", "b", "c"}, "d", true, true, true}
	if got := d.follow(itemsDefinition()).doubts; got != d.doubts {
		t.Errorf("got %+v, want %+v", got, d.doubts)
	}
}

func TestANotNullThatIsNotValidOrdersNoRows(t *testing.T) {
	attributes := []attribute{{Name: "shop", NotNull: true}, {Name: "code", NotNull: true, NotValidated: true}}
	if mayHaveNull(attributes, []string{"shop"}) || !mayHaveNull(attributes, []string{"shop", "code"}) {
		t.Error("want NULL to be possible only in code")
	}
}
