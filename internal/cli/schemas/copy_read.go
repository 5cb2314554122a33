// SPDX-License-Identifier: Apache-2.0

package schemas

// The list /schemas has the texts of many versions in one response, but cannot be trusted to be complete. Some registries
// lack it, some cut it off or ignore its parameters, and not all say there which versions are deleted. Its pages also shift
// when a schema is registered. So each subject is asked for its version numbers, and the list only saves the requests for texts.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"gregor/internal/cli/schemas/copyplan"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/subjects"
)

const pageSize = 1000

// exactObject keeps the digits of numbers, which would change on their way through float64.
type exactObject subjects.Object

func (o *exactObject) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode((*subjects.Object)(o))
}

// reportedVersion is a version in a response.
type reportedVersion struct {
	registryclient.Entry
	GUID              string
	Deleted           bool
	Metadata, RuleSet exactObject
}

func (r reportedVersion) key() copyplan.Key {
	return copyplan.Key{Name: subjects.ParseName(r.Subject, ""), Number: r.Version}
}

func (r reportedVersion) version() *copyplan.Version {
	r.Format = cmp.Or(r.Format, schema.Avro)
	content := subjects.Content{Source: r.Source, Metadata: subjects.Object(r.Metadata), RuleSet: subjects.Object(r.RuleSet)}
	return &copyplan.Version{Key: r.key(), ID: r.ID, GUID: r.GUID, Deleted: r.Deleted, Content: content}
}

// registryReader reads one registry once.
type registryReader struct {
	readOnly
	progress *progress
	listed   map[subjects.Name]map[int]reportedVersion // by /schemas

	mu   sync.Mutex // It guards read during the parallel requests.
	read *copyplan.Registry
}

// readRegistry also asks for the configurations of more names, because a subject can have one before it has a version.
func readRegistry(ctx context.Context, from readOnly, more []subjects.Name, p *progress, activity string) (*copyplan.Registry, error) {
	r := &registryReader{readOnly: from, progress: p, read: copyplan.NewRegistry(), listed: map[subjects.Name]map[int]reportedVersion{}}
	p.begin(activity, 0)
	exists, err := r.listNames(ctx)
	if err != nil {
		return nil, err
	}

	all := maps.Clone(exists)
	for _, name := range more {
		all[name] = true
	}
	p.begin(activity+"'s subjects", len(all))
	err = inParallel(ctx, slices.Collect(maps.Keys(all)), func(ctx context.Context, name subjects.Name) error {
		defer p.advance()
		config, err := r.readConfig(ctx, name)
		if err != nil || name.Subject == "" || !exists[name] {
			return err
		}
		return r.readVersions(ctx, name, config.Text("alias") != "")
	})
	if err != nil {
		return nil, err
	}

	known := map[subjects.Name]bool{}
	for _, name := range r.read.Names() {
		known[name] = true
	}
	for name := range exists {
		if !known[name] && name.Subject != "" {
			r.read.Empty = append(r.read.Empty, name)
		}
	}

	if err := r.readInheritedConfigs(ctx, exists); err != nil {
		return nil, err
	}
	r.read.MaxIDs, err = readMaxIDs(ctx, from, r.read)
	return r.read, err
}

// readPages asks for pages until one has nothing new. That also ends for a registry that ignores the offset, or lowers the limit.
func readPages[T any, K comparable](ctx context.Context, from readOnly, path string, keyOf func(T) K) (map[K]T, error) {
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}

	all := map[K]T{}
	for offset := 0; ; {
		var page []T
		err := from.get(ctx, fmt.Sprintf("%s%soffset=%d&limit=%d", path, separator, offset, pageSize), &page)
		if isPastTheEnd := offset > 0 && isMissing(err); err != nil && !isPastTheEnd {
			return nil, err
		}

		before := len(all)
		for _, item := range page {
			all[keyOf(item)] = item
		}
		if len(all) == before {
			return all, nil
		}
		offset += len(page)
	}
}

// readList returns all pages of a list of names or numbers, in ascending order.
func readList[T cmp.Ordered](ctx context.Context, from readOnly, path string) ([]T, error) {
	all, err := readPages(ctx, from, path, func(item T) T { return item })
	return slices.Sorted(maps.Keys(all)), err
}

// listNames returns the subjects, the contexts and the name of the registry itself.
func (r *registryReader) listNames(ctx context.Context) (map[subjects.Name]bool, error) {
	found, err := readPages(ctx, r, "/subjects?deleted=true", func(text string) subjects.Name { return subjects.ParseName(text, "") })
	if err != nil {
		return nil, err
	}
	listed, err := readPages(ctx, r, "/schemas?deleted=true&subjectPrefix="+url.QueryEscape(":*:"), reportedVersion.key)
	if err != nil && !isMissing(err) {
		return nil, err
	}
	contexts, err := readList[string](ctx, r, "/contexts")
	if err != nil && !isMissing(err) {
		return nil, err
	}
	r.read.HasContexts = len(contexts) > 0

	for key, v := range listed {
		if r.listed[key.Name] == nil {
			r.listed[key.Name] = map[int]reportedVersion{}
		}
		r.listed[key.Name][key.Number] = v
	}

	names := map[subjects.Name]bool{{}: true}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(found)), maps.Keys(r.listed)) {
		names[name] = true
		contexts = append(contexts, name.Context)
	}
	for _, context := range contexts {
		if context != "" {
			names[subjects.ParseName(":"+context+":", "")] = true
		}
	}
	return names, nil
}

func (r *registryReader) readConfig(ctx context.Context, name subjects.Name) (subjects.Object, error) {
	var config exactObject
	err := r.get(ctx, settingPath("/config", name), &config)
	if isMissing(err) && name != (subjects.Name{}) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.read.Configs[name] = subjects.Object(config)
	return subjects.Object(config), nil
}

// readInheritedConfigs asks for the settings in effect in the registry and in each context. They can come from Confluent's
// global context, which no list contains, and a context need not inherit those of the registry. A setting that differs from
// what has been read so far counts as the context's own.
func (r *registryReader) readInheritedConfigs(ctx context.Context, names map[subjects.Name]bool) error {
	var contexts []string
	for name := range names {
		if name.Subject == "" {
			contexts = append(contexts, name.Context)
		}
	}
	slices.Sort(contexts) // The registry comes first, because the others are compared with it.

	for _, context := range contexts {
		name := subjects.Name{Context: context}
		var inEffect exactObject
		if err := r.get(ctx, settingPath("/config", name)+"?defaultToGlobal=true", &inEffect); err != nil && !isMissing(err) {
			return err
		}
		r.read.AddConfigInEffect(name, subjects.Object(inEffect))
	}
	return nil
}

func (r *registryReader) readVersions(ctx context.Context, name subjects.Name, isAlias bool) error {
	if isAlias { // Its routes would answer for another subject.
		for _, v := range r.listed[name] {
			r.add(v)
		}
		return nil
	}

	// All numbers are read first. A version that is registered between the two requests would otherwise seem to be deleted.
	path := registryclient.SubjectPath(name.String()) + "/versions"
	all, err := readList[int](ctx, r, path+"?deleted=true")
	if err != nil && (!isMissing(err) || r.listed[name] != nil) {
		return err
	}
	live, err := readList[int](ctx, r, path)
	if err != nil && !isMissing(err) {
		return err
	}

	// A version that only /schemas has listed is either permanently deleted by now, or was cut off the subject's list.
	for number := range r.listed[name] {
		if slices.Contains(all, number) {
			continue
		}
		exists, isLive, err := r.findVersion(ctx, name, number)
		if err != nil {
			return err
		}
		if exists {
			all = append(all, number)
		}
		if isLive {
			live = append(live, number)
		}
	}

	for _, number := range all {
		v, isListed := r.listed[name][number]
		if !isListed {
			if err := r.get(ctx, registryclient.VersionPath(name.String(), number)+"?deleted=true", &v); err != nil {
				return err
			}
		}
		if v.key() != (copyplan.Key{Name: name, Number: number}) || v.Text == "" || v.ID <= 0 {
			return fmt.Errorf("the response for version %d of %q lacks the subject, the version, the schema or a positive id", number, name)
		}
		v.Deleted = !slices.Contains(live, number)
		r.add(v)
	}
	return nil
}

func (r *registryReader) findVersion(ctx context.Context, name subjects.Name, number int) (exists, isLive bool, _ error) {
	path := registryclient.VersionPath(name.String(), number)
	err := r.get(ctx, path, nil)
	isLive = err == nil
	if isMissing(err) {
		err = r.get(ctx, path+"?deleted=true", nil)
	}
	if isMissing(err) {
		return false, false, nil
	}
	return err == nil, isLive, err
}

func (r *registryReader) add(v reportedVersion) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read.Versions[v.key()] = v.version()
}

// readMaxIDs needs a schema in each context, because only the route for one schema tells the highest id.
func readMaxIDs(ctx context.Context, from readOnly, registry *copyplan.Registry) (map[string]int, error) {
	highest := map[string]*copyplan.Version{}
	for _, v := range registry.Versions {
		if highest[v.Context] == nil || v.ID > highest[v.Context].ID {
			highest[v.Context] = v
		}
	}

	ids := map[string]int{}
	for context, v := range highest {
		path := fmt.Sprintf("/schemas/ids/%d?fetchMaxId=true", v.ID)
		if context != "" {
			path += "&subject=" + url.QueryEscape(v.Name.String())
		}
		var found struct{ MaxID int }
		if err := from.get(ctx, path, &found); err != nil && !isMissing(err) {
			return nil, err
		}
		ids[context] = max(v.ID, found.MaxID)
	}
	return ids, nil
}

// maxProbedIDs limits the requests of findHiddenID in each context, since a hosted registry's ids can begin at 100001.
const maxProbedIDs = 30

// findHiddenID names an id that the registry refuses to show, or returns "". A list leaves out the subjects that the user
// may not read, and does not say so. Their ids look like permanently deleted ones, but get the status 403 instead of 404.
func findHiddenID(ctx context.Context, from readOnly, registry *copyplan.Registry) string {
	seen := map[string]map[int]bool{"": {}}
	for _, v := range registry.Versions {
		if seen[v.Context] == nil {
			seen[v.Context] = map[int]bool{}
		}
		seen[v.Context][v.ID] = true
	}

	for _, context := range slices.Sorted(maps.Keys(seen)) {
		probed := 0
		for id := max(registry.MaxIDs[context], 1); id > 0 && probed < maxProbedIDs; id-- {
			if seen[context][id] {
				continue
			}
			probed++

			path, name := fmt.Sprintf("/schemas/ids/%d", id), fmt.Sprintf("the id %d", id)
			if context != "" {
				path += "?subject=" + url.QueryEscape(subjects.Name{Context: context}.String())
				name += fmt.Sprintf(" of the context %q", context)
			}
			if err := from.get(ctx, path, nil); statusOf(err) == http.StatusForbidden {
				return name
			} else if err != nil && !isMissing(err) {
				break // The search only serves a warning, so it does not wait for each id.
			}
		}
	}
	return ""
}

// readModes returns the modes that some names have of their own.
func readModes(ctx context.Context, from readOnly, names []subjects.Name, p *progress) (map[subjects.Name]string, error) {
	var mu sync.Mutex
	modes := map[subjects.Name]string{}
	p.begin("reading modes", len(names))
	err := inParallel(ctx, names, func(ctx context.Context, name subjects.Name) error {
		defer p.advance()
		var found struct{ Mode string }
		if err := from.get(ctx, settingPath("/mode", name), &found); err != nil && !isMissing(err) {
			return err
		}

		mu.Lock()
		defer mu.Unlock()
		if found.Mode != "" {
			modes[name] = found.Mode
		}
		return nil
	})
	return modes, err
}
