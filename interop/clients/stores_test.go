//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/objstore/storetest"
	"gregor/internal/cloudstore"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

func TestTierStoresKeepTheContract(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	minio, azurite := fixture.StartMinIO(t), fixture.StartAzurite(t)
	permissions := sas.ContainerPermissions{Read: true, Write: true, Delete: true, List: true}
	_, token, _ := strings.Cut(assert.Must(azurite.Client.GetSASURL(permissions, time.Now().Add(time.Hour), nil)), "?")
	const inContainer = "gregor.tier.url=azure://" + fixture.AzuriteContainer

	for name, overrides := range map[string][]string{
		"S3":                    minio.Settings(),
		"Google's URL on MinIO": append(minio.Settings(), "gregor.tier.url=gs://"+fixture.MinIOBucket+"/google", "gregor.tier.s3.region="),
		"Azure with a key":      azurite.Settings(),
		"Azure with a SAS":      {inContainer + "/sas", "gregor.tier.store.url=" + azurite.Endpoint, "gregor.tier.azure.sas.token=" + token},
		"Azure with a string":   {inContainer, "gregor.tier.azure.connection.string=" + azurite.ConnectionString},
	} {
		t.Run(name, func(t *testing.T) {
			settings := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: overrides}))
			storetest.Run(t, assert.Must(cloudstore.Open(settings.Broker().Tier.Store)), 9<<20) // That makes two parts.
		})
	}
}

func TestTierAndBackupOnAzurite(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	azurite := fixture.StartAzurite(t)
	c := fixture.OwnCluster(t, 1, tierSettings(append(azurite.Settings(), "gregor.backup.enable=true")...)...)
	expect := func(input, command, want string) {
		t.Helper()
		got := fmt.Sprint(fixture.Tool(t, input, fixture.Cache("gregor"), strings.Fields(command+" -b "+c.Seeds())...))
		if !strings.Contains(got, want) {
			t.Fatalf("%s: got %s, want %q", command, got, want)
		}
	}
	moveDataTo := func(tier blob.AccessTier) {
		for _, b := range assert.Must(azurite.Client.NewListBlobsFlatPager(nil).NextPage(t.Context())).Segment.BlobItems {
			if strings.Contains(*b.Name, "/d/") {
				assert.Must(azurite.Client.NewBlobClient(*b.Name).SetTier(t.Context(), tier, nil))
			}
		}
	}

	const records = "one\ntwo\nthree"
	expect("", "topic create t -p 1 -c remote.storage.enable=true -c local.retention.ms=100", "created")
	expect(records, "produce t", "")
	awaitLocalStarts(t, kadm.NewClient(fixture.Connect(t, c.Seeds())), "t")

	moveDataTo(blob.AccessTierArchive)
	expect("", "tier verify", "the object is archived (409 BlobArchived")
	expect("", "tier status", "t-0: uploaded records cannot be read")

	moveDataTo(blob.AccessTierHot)
	expect("", "consume t -n 3", records)
	expect("", "backup now", "took point")
	expect("", "restore --topic t --as copy", "copy")
	expect("", "consume copy -n 3", records)
}
