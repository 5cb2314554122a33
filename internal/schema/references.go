// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"cmp"
	"errors"
	"fmt"

	"gregor/internal/base/bytesize"
)

// Resolver returns the schema that a reference names.
type Resolver func(Reference) (Source, error)

type imported struct{ name, text string }

type resolution struct {
	resolve Resolver
	done    map[Reference]bool // false while a reference is being resolved
	size    int
	imports []imported
}

// resolveAll returns all that src references, each schema after its own references.
func resolveAll(src Source, resolve Resolver) ([]imported, error) {
	r := resolution{resolve: resolve, done: map[Reference]bool{}}
	err := r.visit(src, 0)
	return r.imports, err
}

func (r *resolution) visit(src Source, depth int) error {
	for _, ref := range src.References {
		switch done, seen := r.done[ref]; {
		case done:
			continue
		case seen:
			return fmt.Errorf("reference %q is part of a cycle", ref.Name)
		case ref.Name == "" || ref.Subject == "":
			return errors.New("a reference needs a name, a subject and a version")
		case depth == maxReferenceDepth:
			return fmt.Errorf("references are nested more than %d levels deep", maxReferenceDepth)
		case len(r.done) == MaxReferences || r.size > maxTotalSize:
			return fmt.Errorf("the schema references more than %d schemas or %s", MaxReferences, bytesize.Text(maxTotalSize))
		case r.resolve == nil:
			return fmt.Errorf("reference %q needs a schema registry", ref.Name)
		}
		r.done[ref] = false
		target, err := r.resolve(ref)
		if err != nil {
			return fmt.Errorf("reference %q to version %d of subject %q: %w", ref.Name, ref.Version, ref.Subject, err)
		}
		target.Format = cmp.Or(target.Format, Avro)
		if target.Format != src.Format {
			return fmt.Errorf("reference %q is of type %s, not %s", ref.Name, target.Format, src.Format)
		}
		r.size += len(target.Text)
		if err := r.visit(target, depth+1); err != nil {
			return err
		}
		r.done[ref] = true
		r.imports = append(r.imports, imported{ref.Name, target.Text})
	}
	return nil
}

func textsByName(imports []imported) map[string]string {
	texts := map[string]string{}
	for _, i := range imports {
		texts[i.name] = i.text
	}
	return texts
}
