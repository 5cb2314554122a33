// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"go/types"
	"iter"
	"strings"
)

// writer writes types without what may change freely: the names of parameters, of type parameters and
// of hidden types.
type writer struct {
	*lister
	hidden []*types.Named // those that it has met, in order
}

func (w *writer) text(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return w.named(t)
	case *types.TypeParam:
		return fmt.Sprint("$", t.Index())
	case *types.Pointer:
		return "*" + w.text(t.Elem())
	case *types.Slice:
		return "[]" + w.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), w.text(t.Elem()))
	case *types.Map:
		return "map[" + w.text(t.Key()) + "]" + w.text(t.Elem())
	case *types.Chan:
		arrows := map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}
		return arrows[t.Dir()] + w.text(t.Elem())
	case *types.Signature:
		return w.signature(t)
	case *types.Struct:
		return "struct{" + join(t.Fields(), func(f *types.Var) string { return f.Name() + " " + w.text(f.Type()) }) + "}"
	case *types.Interface:
		methods := join(t.ExplicitMethods(), func(m *types.Func) string { return m.Name() + " " + w.text(m.Type()) })
		return "interface{" + strings.TrimSpace(join(t.EmbeddedTypes(), w.text)+" "+methods) + "}"
	default:
		return t.String()
	}
}

func (w *writer) named(t *types.Named) string {
	name := qualified(t.Obj())
	if alias := w.aliases[t.Obj()]; alias != "" {
		name = alias
	}
	if w.isHidden(t) {
		w.hidden = append(w.hidden, t)
		name = "hidden"
	}
	if t.TypeArgs().Len() == 0 {
		return name
	}
	return name + "[" + join(t.TypeArgs().Types(), w.text) + "]"
}

func (w *writer) signature(s *types.Signature) string {
	typeOf := func(v *types.Var) string { return w.text(v.Type()) }
	text := "func" + w.typeParams(s.TypeParams()) + "(" + join(s.Params().Variables(), typeOf)
	if s.Variadic() {
		text += "..."
	}
	text += ")"
	if s.Results().Len() > 0 {
		text += " (" + join(s.Results().Variables(), typeOf) + ")"
	}
	return text
}

func (w *writer) typeParams(params *types.TypeParamList) string {
	if params.Len() == 0 {
		return ""
	}
	constraints := join(params.TypeParams(), func(p *types.TypeParam) string { return w.text(p.Constraint()) })
	return "[" + strings.ReplaceAll(constraints, "interface{}", "any") + "]"
}

func join[T any](elements iter.Seq[T], text func(T) string) string {
	var texts []string
	for e := range elements {
		texts = append(texts, text(e))
	}
	return strings.Join(texts, ", ")
}
