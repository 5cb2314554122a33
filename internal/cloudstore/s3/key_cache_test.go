// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/mockhttp"
)

func TestACredentialProcessRunsOnceForManyRequests(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the process is a shell script")
	}
	for _, expiration := range []string{"", `, "Expiration": "2200-01-01T00:00:00Z"`} {
		network := mockhttp.New(t)
		t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
		runs := network.File("")
		script := fmt.Sprintf(`printf x >>%s; echo '{"Version": 1, "AccessKeyId": "process", "SecretAccessKey": "s"%s}'`, runs, expiration)
		t.Setenv("AWS_CONFIG_FILE", network.File("[default]\ncredential_process = sh "+network.File(script)))

		store, login := assert.Must(openIn(network, behindProxy(network, "process"))), &Login{Profile: "default"}
		for range 3 {
			assert.NoError(t, store.Put(t.Context(), "k", strings.NewReader("x")))
			assert.Equal(t, "the login's key", assert.Must(login.Retrieve(t.Context())).ID, "process")
		}
		assert.Equal(t, "runs for a store and a login"+expiration, len(assert.Must(os.ReadFile(runs))), 2)
	}
}

func TestAFailedRenewalKeepsValidKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache keyCache
		calls := 0
		for _, step := range []struct {
			after        time.Duration
			source, want string
		}{
			{0, "first", "first after 1 calls"},
			{47 * time.Minute, "unused", "first after 1 calls"},
			{2 * time.Minute, "fails", "first after 2 calls"},
			{time.Second, "fails", "first after 2 calls"},
			{time.Minute, "hangs", "first after 3 calls"},
			{10 * time.Minute, "fails", "error: away"},
			{0, "second", "second after 5 calls"},
		} {
			time.Sleep(step.after)
			keys, err := cache.get(t.Context(), func(ctx context.Context) (retrieved, error) {
				calls++
				switch step.source {
				case "hangs":
					<-ctx.Done()
					return retrieved{}, ctx.Err()
				case "fails":
					return retrieved{}, errors.New("away")
				}
				return retrieved{Value: credentials.Value{AccessKeyID: step.source, Expiration: time.Now().Add(time.Hour)}}, nil
			})
			assert.Result(t, step.source, fmt.Sprintf("%s after %d calls", keys.AccessKeyID, calls), err, step.want)
		}
	})
}
