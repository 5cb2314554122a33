// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
)

// catalogRetryDelay is how long the driver waits after it could not update the catalog.
const catalogRetryDelay = time.Minute

// catalogWriter keeps the catalog of tiered topics in their store, while this broker is the driver. One goroutine uses it.
type catalogWriter struct {
	*Service
	// checked is the last image that the catalog is known to describe, and content that catalog. Both are nil at first.
	checked *meta.Image
	content []byte
	retryAt time.Time
}

func (w *catalogWriter) update(ctx context.Context) {
	img := w.cfg.Image()
	if !w.drives(img) || !w.cfg.Broker().Tier.Enabled || !w.cfg.Tier.Usable() {
		w.checked = nil
		return
	}
	if img == w.checked || w.cfg.Now().Before(w.retryAt) {
		return
	}

	var content []byte
	if catalog := plan.Catalog(img, w.cfg.Broker().AllTopicDefaults()); len(catalog.Topics) > 0 {
		content = catalog.Encode()
	}
	if w.checked == nil || w.checked.StoreID() != img.StoreID() || !bytes.Equal(content, w.content) {
		if err := w.replace(ctx, img, content); err != nil {
			w.cfg.Log.Warn("the catalog of tiered topics cannot be updated", "error", err)
			w.checked, w.retryAt = nil, w.cfg.Now().Add(catalogRetryDelay)
			return
		}
	}
	w.checked, w.content = img, content
}

// replace writes a catalog unless it is nil or the newest already, and then deletes the earlier ones. Names end with the
// store's id, so that a new cluster with the old cluster's id leaves the old catalog alone.
func (w *catalogWriter) replace(ctx context.Context, img *meta.Image, content []byte) error {
	if err := w.cfg.Tier.CheckStore(ctx); err != nil {
		return err
	}
	store, prefix := w.cfg.Tier.Store(), plan.CatalogPrefix(img.ClusterID())
	suffix := "-" + meta.FormatUUID(img.StoreID())
	outdated, err := namesIn(ctx, store, prefix)
	if err != nil {
		return err
	}
	outdated = slices.DeleteFunc(outdated, func(name string) bool { return !strings.HasSuffix(name, suffix) })

	if n := len(outdated); n > 0 && content != nil {
		newest, err := objstore.ReadAll(ctx, store, prefix+outdated[n-1], maxPointSize)
		if err == nil && bytes.Equal(newest, content) {
			outdated, content = outdated[:n-1], nil
		}
	}
	if content != nil {
		name := fmt.Sprintf("%020d-%016x%s", w.cfg.Now().UnixMilli(), rand.Uint64(), suffix)
		if err := store.Put(ctx, prefix+name, bytes.NewReader(content)); err != nil {
			return err
		}
	}

	return wait.InParallel(len(outdated), parallelRequests, func(i int) error { return store.Delete(ctx, prefix+outdated[i]) })
}

// loadCatalogs returns the readable catalogs of a cluster, newest first.
func loadCatalogs(ctx context.Context, store objstore.Store, cluster string) (catalogs []*plan.Point, _ error) {
	names, err := namesIn(ctx, store, plan.CatalogPrefix(cluster))
	if err != nil {
		return nil, err
	}

	for _, name := range slices.Backward(names[max(len(names)-parallelRequests, 0):]) {
		object, err := objstore.ReadAll(ctx, store, plan.CatalogPrefix(cluster)+name, maxPointSize)
		if err != nil && !errors.Is(err, objstore.ErrNotFound) && !errors.Is(err, objstore.ErrTooLarge) {
			return nil, err
		}
		// The topics of a damaged catalog are recovered by their ids, and the command says so.
		if catalog, err := plan.Decode(object); err == nil {
			catalogs = append(catalogs, catalog)
		}
	}
	return catalogs, nil
}

// namesIn lists a directory. The names of subdirectories lose their slash.
func namesIn(ctx context.Context, store objstore.Store, dir string) (names []string, _ error) {
	for o, err := range objstore.All(ctx, store, dir, "") {
		if err != nil {
			return nil, err
		}
		names = append(names, strings.TrimSuffix(o.Name, "/"))
	}
	return names, nil
}
