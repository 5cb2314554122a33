// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/spf13/cobra"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
	"gregor/internal/cli/profile"
	"gregor/internal/client"
)

func TestCompletionUsesTheProfile(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	for _, topic := range []string{"orders", "offers", "payments"} {
		b.Topic(topic, 1)
	}
	profiles := profile.Dir(filepath.Join(t.TempDir(), "profiles"))
	if err := profiles.Save("test", client.Properties{"bootstrap.servers": b.Addr()}); err != nil {
		t.Fatal(err)
	}
	c := &command.Connection{Env: &command.Env{Profiles: profiles}, Profile: "test"}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	var got []string
	// A completion gives up after two seconds, which a loaded machine may need.
	for attempt := 0; attempt < 10 && len(got) == 0; attempt++ {
		got, _ = c.CompleteTopics(cmd, []string{"offers"}, "o")
	}
	if want := []string{"orders"}; !slices.Equal(got, want) {
		t.Errorf("completions of o after offers = %q, want %q", got, want)
	}
}
