// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/base/jsontext"
	"gregor/internal/schema/avro"
)

// union writes a value, and returns the branch that it chose, and whether the value named it. The rules are, in order:
//
//  1. An object whose only member has the name of a branch is that branch, if the member's value is of its kind.
//  2. The first branch that holds the value exactly.
//  3. The first branch that holds it with rounding or a conversion, unless the value has the name of a branch.
func (e *avroEncoder) union(t *avro.Type, v jsonValue) (chosen int, named bool, err error) {
	start, inexact := len(e.out), e.inexact
	undo := func() { e.out, e.inexact = e.out[:start], inexact }

	var namedErr error
	if i, content := e.namedBranch(t, v); i >= 0 {
		namedErr = e.branch(t, i, content)
		if jsonKindsOf(t.Branches[i])&content[0].kind != 0 {
			return i, true, namedErr
		}
		undo()
	}

	var nearest []byte // the encoding by rule 3
	var failure error
	tried := 0
	e.spend(len(t.Branches) / 16)
	for i, b := range t.Branches {
		if jsonKindsOf(b)&v[0].kind == 0 {
			continue
		}
		tried++
		err := e.branch(t, i, v)
		exact := e.inexact == inexact || e.dialect == defaultJSON

		// A record without fields would take any object, and write nothing of it.
		isEmpty := b.Kind == avro.Record && len(b.Fields) == 0
		switch {
		case err == nil && exact:
			return i, false, nil
		case err == nil && nearest == nil && !isEmpty:
			chosen, nearest = i, bytes.Clone(e.out[start:])
			e.spend(len(nearest) / 256)
		case err != nil && failure == nil:
			failure = err
		}
		undo()
	}

	switch {
	case namedErr != nil:
		return 0, false, namedErr
	case nearest != nil:
		e.out = append(e.out, nearest...)
		e.inexact++
		return chosen, false, nil
	case failure == nil:
		return 0, false, avroKindError{t, v[0].kind}
	case tried > 1:
		return 0, false, fmt.Errorf("the value fits none of %s; for example: %.300s", branchNames(t), failure.Error())
	}
	return 0, false, failure
}

func (e *avroEncoder) branch(union *avro.Type, i int, v jsonValue) error {
	e.long(int64(i))
	return e.value(union.Branches[i], v)
}

// namedBranch returns the branch and X of {"NAME":X}, or -1.
func (e *avroEncoder) namedBranch(union *avro.Type, v jsonValue) (int, jsonValue) {
	if e.dialect == defaultJSON || v[0].kind != kindObject || v[0].children != 2 {
		return -1, nil
	}
	name, content, _ := v[1:].nextProperty()
	return branchNamed(union, string(name)), content
}

// branchNamed finds a branch by its full name, or else by a name that only one has: that without the namespace, or
// goavro's, such as long.timestamp-millis. It returns -1 if there is none.
func branchNamed(union *avro.Type, name string) int {
	if i := slices.IndexFunc(union.Branches, func(b *avro.Type) bool { return b.Name == name }); i >= 0 {
		return i
	}

	found := -1
	kind, logical, _ := strings.Cut(name, ".")
	for i, b := range union.Branches {
		hasLogicalName := logical != "" && logical == b.Logical && kind == b.Kind.String()
		if !hasLogicalName && name != b.Name[strings.LastIndexByte(b.Name, '.')+1:] {
			continue
		}
		if found >= 0 {
			return -1
		}
		found = i
	}
	return found
}

func branchNames(union *avro.Type) string {
	const most = 10
	var names []string
	for _, b := range union.Branches[:min(len(union.Branches), most)] {
		names = append(names, b.Name)
	}
	if len(union.Branches) > most {
		names = append(names, "…")
	}
	return fmt.Sprintf("[%.300s]", strings.Join(names, ", "))
}

// branchTrial finds out whether the JSON of a union's value would be read back as the same branch. It asks the
// encoder itself, so the two cannot disagree.
type branchTrial struct {
	encoder avroEncoder
	tokens  jsonValue // reused
}

// keeps reports whether text, which is a value of branch i, selects that branch without naming it. When the steps are
// used up the answer is no, because a name is always right. The trial follows the hints for the places below pointer,
// because those can make another branch fit, or keep it from fitting.
func (b *branchTrial) keeps(union *avro.Type, i int, text, pointer []byte, branches map[string]string) bool {
	if !mayBeMistaken(union, i, text) {
		return true
	}
	if !b.encoder.spend(len(text) / 4) {
		return false
	}

	var err error
	if b.tokens, err = scanJSON(b.tokens, text); err != nil {
		return false
	}
	b.encoder.out = b.encoder.out[:0]
	b.encoder.pointer, b.encoder.branches = append(b.encoder.pointer[:0], pointer...), branches
	chosen, named, err := b.encoder.union(union, b.tokens)
	return err == nil && chosen == i && !named && b.encoder.steps >= 0
}

// mayBeMistaken spares the usual unions, such as ["null","string"], the trial.
func mayBeMistaken(union *avro.Type, i int, text []byte) bool {
	kind := kindNumber
	switch text[0] {
	case 't', 'f':
		kind = kindBoolean
	case '"':
		kind = kindString
	case '[':
		kind = kindArray
	case '{':
		kind = kindObject
	}
	for j, b := range union.Branches {
		if j != i && jsonKindsOf(b)&kind != 0 {
			return true
		}
	}

	if kind != kindObject || text[1] != '"' {
		return false
	}
	in := jsontext.Scanner[[]byte]{Text: text, Pos: 1}
	name, err := in.ReadString()
	return err != nil || branchNamed(union, string(name)) >= 0
}
