// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"context"
	"errors"
	"slices"

	"gregor/connect"
	"gregor/internal/service/connect/tablesink"
)

// restoredSetting lists ids and not names, so that it does not apply to a later restore of which the user knows nothing.
const restoredSetting = "restored.topic.ids"

// restoredEnds returns table.Options.RestoredEnds. The brokers know that a topic was restored, but only the user knows from which.
func (t *task) restoredEnds(topic string) func(context.Context) (map[int32]int64, error) {
	if !slices.Contains(t.config.List(restoredSetting), t.TopicID(topic)) {
		return nil
	}
	return func(ctx context.Context) (map[int32]int64, error) {
		ends, err := t.runtime.RestoredEnds(ctx, topic)
		if errors.Is(err, tablesink.ErrNotRestored) {
			return nil, connect.InvalidSetting(restoredSetting, "%s was created again, not restored, or retention has deleted the end of "+
				"its restored records; fill a new table (%s)", topic, nameSetting)
		}
		return ends, err
	}
}
