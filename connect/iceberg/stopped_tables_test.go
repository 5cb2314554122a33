// SPDX-License-Identifier: Apache-2.0

package iceberg

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

const plainJSON = " value.converter=JsonConverter value.converter.schemas.enable=false"

func TestStoppedTablesLeaveTheOthersRunning(t *testing.T) {
	c := newCluster(t)
	topics := []string{"good", "gap", "unparsable", "keyless"}
	cl, config := c.client(), c.config("name=sink mode=upsert topics="+strings.Join(topics, ",")+plainJSON)
	for _, topic := range topics {
		c.broker.Topic(topic, 1)
		c.send(cl, topic, "a=1")
	}
	connector := c.Start(config)
	for _, topic := range topics {
		c.awaitRows(topic, "1:a")
	}
	connector.Stop()

	c.send(cl, "gap", "b=2", "c=3")
	c.trim("gap", 2)
	c.send(cl, "unparsable", "b=2", "c={", "d=4")
	c.Produce("keyless", "2")
	connector = c.Start(config)
	for _, topic := range topics[1:] {
		want := "the table of " + topic + " has stopped"
		c.Await(want, func() bool { return strings.Contains(fmt.Sprint(connector.Err()), want) })
	}

	for _, topic := range topics {
		c.send(cl, topic, "e=5")
	}
	c.awaitRows("good", "1:a 5:e")
	connector.Stop()
	for topic, want := range map[string]string{"gap": "1:a", "unparsable": "1:a 2:b", "keyless": "1:a"} {
		assert.Equal(t, "rows of "+topic, rowsOf(t, c.warehouse, topic), want)
	}

	c.Start(config.With("errors.tolerance", "all"))
	c.awaitRows("unparsable", "1:a 2:b 4:d 5:e")
}

func TestATableResumesByItselfAfterItsOutage(t *testing.T) {
	c := newCluster(t)
	obstacle := filepath.Join(c.warehouse, "default", "blocked", "data")
	assert.NoError(t, os.MkdirAll(filepath.Dir(obstacle), 0o700))
	assert.NoError(t, os.WriteFile(obstacle, nil, 0o600))
	c.Produce("blocked", "a", "b")
	c.Produce("good", "a")

	connector := c.Start(c.config("name=sink topics=blocked,good gregor.restart.backoff.max.ms=200"))
	c.Await("the stop", func() bool { return strings.Contains(fmt.Sprint(connector.Err()), "the table of blocked has stopped") })
	c.Produce("good", "b")
	c.Produce("blocked", "c")
	c.awaitRows("good", "a b")

	assert.NoError(t, os.Remove(obstacle))
	c.awaitRows("blocked", "a b c")
}
