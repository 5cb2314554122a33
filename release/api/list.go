// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// ownUse are methods that are exported only for Gregor's other packages. Their results are internal
// types whose members may change.
var ownUse = []string{"broker.Broker.Services", "broker/brokertest.Broker.Services", "streams.Failure.Letter"}

// lister collects the features of packages.
//
// No line has the name or the package of an internal type, so that these may move. A type with a public
// alias is listed under that. Any other hidden type is written as "hidden", and its members are listed
// under each feature through which a program can get a value of it.
type lister struct {
	aliases map[*types.TypeName]string
	lines   []string
	// visiting are the hidden types whose members are being listed. It ends recursive types.
	visiting []*types.TypeName
}

// list returns the features of packages, sorted.
func list(packages []*types.Package) []string {
	l := &lister{aliases: map[*types.TypeName]string{}}
	objects := exported(packages)
	for _, o := range objects {
		_, isType := o.(*types.TypeName)
		named, isNamed := types.Unalias(o.Type()).(*types.Named)
		if isType && isNamed && l.isHidden(named) {
			l.aliases[named.Obj()] = qualified(o)
		}
	}
	for _, o := range objects {
		l.object(o)
	}
	slices.Sort(l.lines)
	return slices.Compact(l.lines)
}

func exported(packages []*types.Package) []types.Object {
	var objects []types.Object
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				objects = append(objects, o)
			}
		}
	}
	return objects
}

func qualified(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return strings.TrimPrefix(o.Pkg().Path(), "gregor/") + "." + o.Name()
}

// isHidden tells whether a type is one of this module that programs cannot name.
func (l *lister) isHidden(t *types.Named) bool {
	o := t.Obj()
	if o.Pkg() == nil || !isOwn(o.Pkg().Path()) || l.aliases[o] != "" {
		return false
	}
	return !o.Exported() || isInternal(o.Pkg().Path())
}

func (l *lister) add(name, format string, args ...any) {
	l.lines = append(l.lines, name+": "+fmt.Sprintf(format, args...))
}

func (l *lister) object(o types.Object) {
	name := qualified(o)
	switch o := o.(type) {
	case *types.Const:
		l.feature(name, "const "+o.Val().ExactString(), o.Type())
	case *types.Var:
		l.feature(name, "var", o.Type())
	case *types.Func:
		l.feature(name, "function", o.Type())
	case *types.TypeName:
		w := writer{lister: l}
		generic := o.Type().(interface{ TypeParams() *types.TypeParamList })
		l.add(name, "type %s%s", w.typeParams(generic.TypeParams()), w.text(o.Type()))
		l.members(name, types.Unalias(o.Type()))
	}
}

// feature lists something that has a type, and the members of the hidden types in that.
func (l *lister) feature(name, kind string, t types.Type) {
	w := writer{lister: l}
	l.add(name, "%s %s", kind, w.text(t))
	if slices.Contains(ownUse, name) {
		return
	}
	for i, hidden := range w.hidden {
		if slices.Contains(l.visiting, hidden.Obj()) {
			continue
		}
		l.visiting = append(l.visiting, hidden.Obj())
		l.members(fmt.Sprintf("%s(hidden %d)", name, i), hidden)
		l.visiting = l.visiting[:len(l.visiting)-1]
	}
}

// members lists what programs can do with a value of a type.
func (l *lister) members(name string, t types.Type) {
	if types.Comparable(t) {
		l.add(name, "comparable")
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		l.add(name, "struct")
		l.fields(name, u)
	case *types.Interface:
		l.implementation(name, u)
	default:
		l.feature(name, "defined as", u)
	}
	for m := range types.NewMethodSet(t).Methods() {
		l.method(name, "method", m)
	}
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		l.method(name, "method of the pointer", m)
	}
}

func (l *lister) fields(name string, s *types.Struct) {
	for f := range s.Fields() {
		if f.Exported() {
			l.feature(name+"."+f.Name(), "field", f.Type())
		}
		if inner, isStruct := f.Type().Underlying().(*types.Struct); isStruct && f.Embedded() {
			l.fields(name, inner)
		}
	}
}

// implementation lists all methods of an interface on one line if programs can implement it, because
// another method would break them.
func (l *lister) implementation(name string, t *types.Interface) {
	l.add(name, "interface")
	var methods []string
	for m := range t.Methods() {
		if !m.Exported() {
			return
		}
		methods = append(methods, m.Name())
	}
	l.add(name, "implemented by {%s}", strings.Join(methods, ", "))
}

// method lists an exported method. Within a hidden type, it omits those that involve other hidden
// types: they connect internal packages.
func (l *lister) method(name, kind string, m *types.Selection) {
	w := writer{lister: l}
	w.text(m.Type())
	if !m.Obj().Exported() || (len(l.visiting) > 0 && len(w.hidden) > 0) {
		return
	}
	l.feature(name+"."+m.Obj().Name(), kind, m.Type())
}
