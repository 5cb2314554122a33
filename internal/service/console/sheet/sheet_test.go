// SPDX-License-Identifier: Apache-2.0

package sheet

import (
	"archive/zip"
	"bytes"
	"encoding/xml"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"testing"
)

func TestCSV(t *testing.T) {
	check := func(exact bool, cell, want string) {
		var b bytes.Buffer
		w := NewCSV(&b, exact)
		if err := errors.Join(w.Write([]string{cell}), w.Close()); err != nil || b.String() != want+"\n" {
			t.Errorf("%q: got %q, %v; want %q", cell, &b, err, want)
		}
	}
	for _, cell := range []string{
		"=1+1", "+1", "-1", "@A1", "＝1", "00123", "23958446825181076828", "1e5", "2026-01-02", "1.10", "MARCH1", "true", "'a", "$5",
	} {
		check(false, cell, "\ufeff'"+cell)
		check(true, cell, cell)
	}
	for cell, want := range map[string]string{
		"orders": "orders", "120": "120", "  =1": "'  =1", "a;=1": "a;'=1", `{"a":1}`: `"{""a"":1}"`,
	} {
		check(false, cell, "\ufeff"+want)
	}
}

func TestXLSX(t *testing.T) {
	var b bytes.Buffer
	w := NewXLSX(&b)
	row := []string{"=1+1", " <a>&\r\n", "\x00\xff", "_x0041_ a_xy", strings.Repeat("😀", 20000)}
	if err := errors.Join(w.Write(row), w.Close()); err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		Cells []string `xml:"sheetData>row>c>is>t"`
	}
	for _, f := range archive.File {
		content, err := fs.ReadFile(archive, f.Name)
		if err = errors.Join(err, xml.Unmarshal(content, &got)); err != nil {
			t.Fatal(f.Name, err)
		}
	}
	want := []string{"=1+1", " <a>&\r\n", "_x0000_\ufffd", "_x005F_x0041_ a_xy", strings.Repeat("😀", 16376) + truncated}
	if !slices.Equal(got.Cells, want) {
		t.Errorf("got %.40q, want %.40q", got.Cells, want)
	}
}
