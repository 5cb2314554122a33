// SPDX-License-Identifier: Apache-2.0

package vfs

// Goal: rules apply to the calls that they match, and to no others.

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/testing/assert"
)

func TestRules(t *testing.T) {
	t.Parallel()
	f := NewFaulty(NewMem())
	a, b := assert.Must(f.Create("a.log")), assert.Must(f.Create("b.index"))
	lift := f.Add(Rule{Ops: OpWrite, Path: "*.log", From: 2, Times: 2, Err: syscall.EIO})
	got := ""
	for range 5 {
		_, err := a.WriteAt([]byte("x"), 0)
		got += fmt.Sprint(errors.Is(err, syscall.EIO), " ")
		assert.Must(b.WriteAt([]byte("x"), 0))
	}
	if got != "false true true false false " {
		t.Fatal(got)
	}
	lift()

	f.Add(Rule{Ops: OpSync | OpSyncDir, Err: syscall.EIO})
	if a.Sync() == nil || b.Datasync() == nil || f.SyncDir(".") == nil {
		t.Fatal("a sync passed")
	}
	f.Clear()
	if a.Sync() == nil || a.Datasync() == nil {
		t.Fatal("a sync passed after one of the same open file had failed")
	}
	assert.NoError(t, assert.Must(f.Open("a.log")).Sync())

	f.Add(Rule{Ops: OpRename, Path: "x.swap", Err: syscall.EIO})
	if f.Rename("a.log", "x.swap") == nil {
		t.Fatal("the new name did not count")
	}
	f.Clear()

	var order []string
	f.Add(Rule{Ops: OpRead, Before: func(c Call) { order = append(order, fmt.Sprint(c.Op, c.Path, c.Off, c.N)) }})
	f.Trace(func(c Call) { order = append(order, "traced "+c.Op.String()) })
	assert.Must(a.ReadAt(make([]byte, 1), 0))
	if s := strings.Join(order, ","); s != "traced read,reada.log0 1" {
		t.Fatal(s)
	}
}

func TestPartialWrite(t *testing.T) {
	t.Parallel()
	f := NewFaulty(NewMem())
	a := assert.Must(f.Create("a"))
	f.Add(Rule{Ops: OpWrite, Err: syscall.EIO, Partial: true})
	if n, err := a.WriteAt([]byte("12345678"), 0); n != 4 || !errors.Is(err, syscall.EIO) {
		t.Fatal(n, err)
	}
	if got := assert.Must(ReadFile(f, "a")); string(got) != "1234" {
		t.Fatalf("%q", got)
	}
}

// FailCall can make every call of a run fail, and Calls returns their number.
func TestFailEveryCall(t *testing.T) {
	t.Parallel()
	run := func(f *Faulty) error { return WriteFileAtomic(f, "f", []byte("data")) }
	clean := NewFaulty(NewMem())
	assert.NoError(t, run(clean))
	n := clean.Calls()
	if n < 6 {
		t.Fatalf("%d calls", n)
	}
	for i := int64(1); i <= n+1; i++ {
		f := NewFaulty(NewMem())
		f.FailCall(i, AnyOp, syscall.EIO, true)
		if err := run(f); (err == nil) != (i > n) || (err != nil && !errors.Is(err, syscall.EIO)) {
			t.Fatalf("call %d of %d: %v", i, n, err)
		}
	}
}

func TestOneIn(t *testing.T) {
	t.Parallel()
	hits := func(seed uint64) (n int) {
		f := NewFaulty(NewMem())
		f.Seed(seeded(seed))
		f.Add(Rule{Ops: OpStat, OneIn: 10, Err: syscall.EIO})
		for range 1000 {
			if _, err := f.Stat("."); err != nil {
				n++
			}
		}
		return n
	}
	if n := hits(1); n < 50 || n > 200 || n != hits(1) {
		t.Fatal(n)
	}
}

func TestLimit(t *testing.T) {
	t.Parallel()
	f := NewFaulty(NewMem())
	a := assert.Must(f.Create("a"))
	assert.Must(a.WriteAt(make([]byte, 100), 0))
	f.Limit(50)
	assert.Must(a.WriteAt(bytes.Repeat([]byte{1}, 100), 0)) // overwriting takes no space
	n, err := a.WriteAt(make([]byte, 60), 100)
	if n != 50 || !IsNoSpace(err) {
		t.Fatal(n, err)
	}
	if u := assert.Must(f.Usage(".")); u.Free != 0 {
		t.Fatal(u)
	}
	if err := a.Preallocate(0, 1); !IsNoSpace(err) {
		t.Fatal(err)
	}
	assert.NoError(t, a.Truncate(120))
	assert.Must(a.WriteAt(make([]byte, 30), 120))
	b := assert.Must(f.Create("b"))
	if _, err := b.WriteAt([]byte("x"), 0); !IsNoSpace(err) {
		t.Fatal(err)
	}
	assert.NoError(t, f.Rename("b", "a")) // frees the space of the old a
	assert.Must(b.WriteAt(make([]byte, 150), 0))
	assert.NoError(t, f.Remove("a"))
	if u := assert.Must(f.Usage(".")); u.Free != 150 {
		t.Fatal(u)
	}
}
