// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/connect/file"
	"gregor/internal/service"
	"gregor/internal/service/connect/server"
	"gregor/internal/testing/assert"
)

func TestAHiddenValueIsSentBack(t *testing.T) {
	s := startSecured(t)
	s.allow("team", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeUser, "Connector:out")
	const path = "/connectors/out/config"
	s.admin.want("PUT "+path+" "+s.sink("pay", "out", "of.tomorrow", "s3cret", "proxy.host", "http://me:s3cret@a"), `^201`)

	s.team.await(path, `^200 .*"of.tomorrow":"\[hidden\]","proxy.host":"http://me:\[hidden\]@a"`)
	shown := strings.TrimPrefix(s.team.call("GET "+path), "200 ")
	const kept = `^200 .*"of.tomorrow":"s3cret","proxy.host":"http://me:s3cret@a"`
	s.admin.want("PUT "+path+" "+shown, kept)
	s.admin.want("PATCH "+path+` {"of.tomorrow":"[hidden]"}`, kept)
	s.admin.want("PATCH "+path+` {"proxy.host":"http://me:[hidden]@b"}`, `^400 .*in place of \[hidden\]`)
	s.admin.want("GET "+path, kept)
}

func TestConnectorsAreKeptFromStoresAndLinks(t *testing.T) {
	t.Parallel()
	s := &securedServer{t: t, dir: t.TempDir()}
	s.check(os.Mkdir(s.path("links"), 0o700))
	s.check(os.WriteFile(s.path("links/a.properties"), []byte("ssl.keystore.location="+s.path("a.pem")), 0o600))
	b := brokertest.Start(t, noJoinDelay, brokertest.Secure(), brokertest.Override("offsets.topic.num.partitions=1"),
		brokertest.Override("gregor.tier.url="+s.path("store")), brokertest.Override("gregor.link.sources.dir="+s.path("links")))
	s.kafka = b.User("admin")
	b.Topic("pay", 1)

	env := service.NewSet(b.Services(), testLog(t)).Env("connect")
	env.Settings = service.Settings{"listeners": "http://127.0.0.1:0", "offset.storage.partitions": "1", "status.storage.partitions": "1"}
	running := assert.Must(server.Options{Plugins: file.Plugins()}.Start(t.Context(), env))
	t.Cleanup(func() { s.check(running.Stop(context.Background())) })
	s.admin = s.user("operator", running.URLs[0])
	s.allow("operator", kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")

	for i, name := range []string{"store/object", "links/b.properties", "a.pem"} {
		s.admin.eventually(fmt.Sprintf("PUT /connectors/%d/config %s", i, s.sink("pay", name)), `^201`)
		s.admin.await(fmt.Sprintf("/connectors/%d/status", i), `FAILED.*holds the server's own data`)
	}
}
