// SPDX-License-Identifier: Apache-2.0

package vfs

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestProbeNames(t *testing.T) {
	t.Parallel()
	for _, want := range []NameRules{{}, {IgnoresCase: true}, {ReservesDevices: true}, {true, true}} {
		m := NewMemWith(Rules{NameRules: want})
		// Where case counts, the second directory must not look like the first one under another spelling.
		mustSucceed(t, m.MkdirAll("/d/.lock"), m.MkdirAll("/d/.LOCK"), m.MkdirAll("/e/.lock"))
		for _, file := range []string{"/d/.lock", "/e/.lock"} {
			if got, err := ProbeNames(m, file); got != want || err != nil {
				t.Errorf("%s: %+v, %v; want %+v", file, got, err, want)
			}
		}
	}
}

func TestIsDeviceName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"con.orders-0": true, "AUX.events-1": true, "nul": true, "com1.a": true, "Lpt9.a.b": true,
		"con-0": false, "com.example-0": false, "com10.a": false, "console.a": false, "a.con": false, "": false,
	} {
		if got := IsDeviceName(name); got != want {
			t.Errorf("%q: %v, want %v", name, got, want)
		}
	}
}

func TestCheckSpelling(t *testing.T) {
	t.Parallel()
	for _, ignoresCase := range []bool{false, true} {
		m := NewMemWith(Rules{NameRules: NameRules{IgnoresCase: ignoresCase}})
		mustSucceed(t, m.MkdirAll("/Root/db/orders/7"))
		for path, differs := range map[string]bool{
			"/root": false, "/root/db/orders/7": false, "/root/db/new/x": false, "/other/DB": false,
			"/root/db/Orders": true, "/root/db/ORDERS/new": true, "/root/DB/orders": true,
		} {
			err := CheckSpelling(m, "/root", path)
			if want := differs && ignoresCase; errors.Is(err, ErrOtherSpelling) != want || (err != nil) != want {
				t.Errorf("%s, ignoring case %v: %v", path, ignoresCase, err)
			}
		}
	}
}

func TestPowerCutLeavesOneSpelling(t *testing.T) {
	t.Parallel()
	m := NewMemWith(Rules{NameRules: NameRules{IgnoresCase: true}})
	mustSucceed(t, m.MkdirAll("/orders"), m.SyncDir("/"), m.Remove("/ORDERS"), m.MkdirAll("/Orders"))
	for seed := range uint64(50) {
		clone := m.CrashClone(rand.New(rand.NewPCG(seed, 0)).Int64N)
		mustSucceed(t, clone.MkdirAll("/oRDERS"))
		if entries, err := clone.List("/"); len(entries) != 1 {
			t.Fatalf("seed %d: %v, %v; want one entry", seed, entries, err)
		}
	}
}

func TestOpenFilesPinTheirNames(t *testing.T) {
	t.Parallel()
	m := NewMemWith(Rules{PinsOpenFiles: true})
	mustSucceed(t, m.MkdirAll("/a/b"), WriteFileAtomic(m, "/a/b/f", nil))
	f, err := m.Open("/a/b/f")
	mustSucceed(t, err)

	if err := m.Rename("/a", "/c"); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("renaming a directory with an open file: %v", err)
	}
	if err := WriteFileAtomic(m, "/a/b/f", nil); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("replacing an open file: %v", err)
	}
	mustSucceed(t, m.Rename("/a/b/f", "/a/b/g"), f.Close(), m.Rename("/a", "/c"))

	_, err = m.Open("/c/b/g")
	m.Kill()
	mustSucceed(t, err, m.Rename("/c", "/d"))
}

func TestDeviceNamesAreRefusedOnlyWhereTheyAreReserved(t *testing.T) {
	t.Parallel()
	for _, reserves := range []bool{false, true} {
		m := NewMemWith(Rules{NameRules: NameRules{ReservesDevices: reserves}})
		mustSucceed(t, m.MkdirAll("/root"))
		for path, isDevice := range map[string]bool{
			"/root/aux": true, "/root/new/CON.orders/partition=0": true, "/root/console": false, "/root/a.con": false,
		} {
			err := CheckSpelling(m, "/root", path)
			if want := isDevice && reserves; errors.Is(err, ErrReservedName) != want || (err != nil) != want {
				t.Errorf("%s, reserving devices %v: %v", path, reserves, err)
			}
		}
	}
}

// folding ignores case, dots and blanks at the end of a name, and the encoding of one accent.
type folding struct{ FS }

func (f folding) Stat(path string) (fs.FileInfo, error) {
	name := strings.ToLower(strings.TrimRight(filepath.Base(path), ". "))
	return f.FS.Stat(filepath.Join(filepath.Dir(path), strings.ReplaceAll(name, "e\u0301", "\u00e9")))
}

func TestSpellingsThatDifferInMoreThanCase(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, name := range []string{"firm=inc", "caf\u00e9", "1"} {
		mustSucceed(t, OS().MkdirAll(filepath.Join(root, name)))
	}

	for name, want := range map[string]string{
		"firm=inc.": "firm=inc", "firm=inc .": "firm=inc", "cafe\u0301": "caf\u00e9", "1.": "1",
		"firm=inc": "", "caf\u00e9": "", "new.": "",
	} {
		if got, err := OtherSpelling(folding{OS()}, filepath.Join(root, name)); got != want || err != nil {
			t.Errorf("%+q leads to %+q, %v; want %+q", name, got, err, want)
		}
	}
}
