// SPDX-License-Identifier: Apache-2.0

package container

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/testing/assert"
)

type files map[string]string

func (f files) input(environ ...string) Input {
	return Input{
		Environ: environ, Hostname: "one", MountedFile: "mounted", DefaultsFile: "defaults",
		Writable: func(dir string) bool { return f[dir] != "root" },
		ReadFile: func(path string) ([]byte, error) {
			if content, ok := f[path]; ok {
				return []byte(content), nil
			}
			return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
		},
	}
}

func values(s Settings) map[string]string {
	return config.Last(assert.Must(config.ParseProperties(s.File)))
}

// form is a container. Its variables have spaces between them, and _ at their start stands for KAFKA_.
type form struct {
	name, environ string
	files         files
	want          string // "error: TEXT", or name=value with spaces between; an empty value asks for none.
}

func (f form) read() (Settings, error) {
	return Read(f.files.input(strings.Fields(strings.ReplaceAll(" "+f.environ, " _", " KAFKA_"))...))
}

func check(t *testing.T, forms []form) {
	t.Helper()
	for _, f := range forms {
		s, err := f.read()
		all := values(s)
		all["ID"], all["FORMAT"] = s.ClusterID, strings.Join(s.FormatFlags, ",")

		var got []string
		for pair := range strings.FieldsSeq(f.want) {
			name, _, _ := strings.Cut(pair, "=")
			got = append(got, name+"="+all[name])
		}
		assert.Result(t, f.name, strings.Join(got, " "), err, f.want)
	}
}

func TestVariables(t *testing.T) {
	defaults := files{"defaults": "node.id=1\nnum.partitions=1\nlog.dirs=/d"}
	check(t, []form{
		{"names", "_A_B=1 _A__B=2 _A___B=3 _A____B=4 _A_____B=5 _KAFKA_A=6 __X=7 _log.x=a=b A=8", nil, "a.b=1 a_b=2 a-b=3 a-.b=4 a-_b=5 kafka.a=6 .x=7 log.x=a=b a="},
		{"escapes", `_A=C:\ _B=\u0041\\`, nil, `a=C:\ b=A\`},
		{"the last wins", "_NODE_ID=1 _NODE_ID=2", nil, "node.id=2"},
		{"JVM", "_HEAP_OPTS=-Xmx1g _JMX_PORT=1 _VERSION=4", nil, "heap.opts= jmx.port= version="},
		{"of the commands", "_PROFILE_DIR=/p _PROFILE=a _BROKERS=b _CONNECT_URL=c", nil, "profile.dir= profile= brokers= connect.url="},
		{"derived listeners", "_NODE_ID=1 _LISTENERS= _ADVERTISED_LISTENERS=A://[fd00::1]:1,B://x:2", nil, "listeners=A://[::]:1,B://0.0.0.0:2"},
		{"own listeners", "_LISTENERS=A://:1 _ADVERTISED_LISTENERS=A://x:2", nil, "listeners=A://:1"},
		{"controller", "_PROCESS_ROLES=controller _ADVERTISED_LISTENERS=A://x:2", nil, "error: KAFKA_ADVERTISED_LISTENERS"},
		{"nothing", "", defaults, "node.id=1 log.dirs=/d FORMAT="},
		{"log level alone", "_LOG4J_ROOT_LOGLEVEL=trace", defaults, "node.id=1 gregor.log.level=debug"},
		{"own log level", "_LOG4J_ROOT_LOGLEVEL=WARN _GREGOR_LOG_LEVEL=debug", nil, "gregor.log.level=debug"},
		{"unknown log level", "_LOG4J_ROOT_LOGLEVEL=LOUD", nil, "gregor.log.level="},
		{"properties alone", "_NUM_PARTITIONS=3 _LOG_DIR=/e", defaults, "node.id=1 num.partitions=3 log.dirs="},
		{"an id removes the defaults", "_NODE_ID=2", defaults, "num.partitions= listeners= offsets.topic.replication.factor="},
		{"an address alone", "_ADVERTISED_LISTENERS=PLAINTEXT://x:2", defaults, "node.id=1 FORMAT=--standalone"},
		{"file and variable", "_B=3", files{"mounted": "b=2\r\na=1\\"}, "a=1 b=3"},
		{"file in UTF-16", "_B=3", files{"mounted": "\xff\xfea\x00=\x001\x00"}, "a=1 b=3"},
		{"file in Latin-1", "_B=ü", files{"mounted": "a=\xfc"}, "a=ü b=ü"},
		{"old TLS", "_SSL_ENABLED_PROTOCOLS=TLSv1.2,TLSv1 _EARLY_START_LISTENERS=A", nil, "ssl.enabled.protocols=TLSv1.2,TLSv1 early.start.listeners=A"},
	})

	s := assert.Must(form{environ: "_OPTS=-Dx=y _HEAP_OPTS=-Xmx1g _VERSION=4 _GC_LOG_OPTS="}.read())
	assert.Equal(t, "notes", s.Notes, []string{"ignored, because there is no JVM: KAFKA_HEAP_OPTS, KAFKA_OPTS"})
}

func TestKeyStores(t *testing.T) {
	const ssl = "_ADVERTISED_LISTENERS=SSL://x:1 "
	const keys = ssl + "_SSL_KEYSTORE_FILENAME=k _SSL_KEY_CREDENTIALS=a _SSL_KEYSTORE_CREDENTIALS=b "
	const mutual = keys + "_SSL_CLIENT_AUTH=required _SSL_TRUSTSTORE_FILENAME=k _SSL_TRUSTSTORE_CREDENTIALS="
	const certs = "/bitnami/kafka/config/certs/kafka."
	secrets := files{SecretsDir + "/k": "", SecretsDir + "/a": "fig\n", SecretsDir + "/b": "\ufeffplum\r\n"}
	check(t, []form{
		{"key store", keys, secrets, "ssl.keystore.location=/etc/kafka/secrets/k ssl.key.password=fig ssl.keystore.password=plum"},
		{"trust store", mutual + "a", secrets, "ssl.truststore.location=/etc/kafka/secrets/k ssl.truststore.password=fig"},
		{"missing file", mutual + "c", secrets, "error: KAFKA_SSL_TRUSTSTORE_CREDENTIALS"},
		{"missing variable", ssl, nil, "error: KAFKA_SSL_KEYSTORE_FILENAME"},
		{"location", ssl + "_SSL_KEYSTORE_LOCATION=/k", nil, "ssl.keystore.location=/k"},
		{"Bitnami's JKS", ssl + "_CERTIFICATE_PASSWORD_FILE=p", files{"p": "fig\n", certs + "keystore.jks": "", certs + "truststore.jks": ""},
			"ssl.keystore.location=" + certs + "keystore.jks ssl.truststore.password=fig ssl.client.auth=required certificate.password="},
		{"Bitnami's PEM", ssl + "_TLS_TYPE=PEM _TLS_TRUSTSTORE_FILE=/t _TLS_SSL_CLIENT_AUTH=none", files{certs + "keystore.pem": "C", certs + "keystore.key": "K"},
			"ssl.keystore.key=K ssl.keystore.certificate.chain=C ssl.truststore.location=/t listener.name.ssl.ssl.client.auth=none"},
		{"Bitnami's without trust", ssl + "_TLS_TYPE=JKS", files{certs + "keystore.jks": ""}, "error: kafka.truststore.jks"},
	})
}

// mountInfo gives Linux's form to lines that have a source, a mount point and a type.
func mountInfo(lines string) (table string) {
	for line := range strings.Lines(lines) {
		fields := strings.Fields(line)
		table += "2 1 8:0 " + fields[0] + " " + fields[1] + " rw shared:1 - " + fields[2] + " /dev/sda rw\n"
	}
	return table
}

func TestStorage(t *testing.T) {
	check(t, []form{
		{"cp-kafka's volume", "_NODE_ID=1", nil, "log.dirs=/var/lib/kafka/data ID=" + DefaultClusterID},
		{"Bitnami's volume", "_NODE_ID=1", files{mountTable: mountInfo("a / b\na /bitnami b\n")}, "log.dirs=/bitnami/kafka/data"},
		{"Bitnami's volume alone", "", files{mountTable: mountInfo("a /bitnami b\n"), "defaults": "log.dirs=/d"}, "log.dirs=/bitnami/kafka/data"},
		{"apache/kafka's volume", "_NODE_ID=1", files{mountTable: mountInfo("a /tmp/kafka-logs b\n")}, "log.dirs=/tmp/kafka-logs"},
		{"data of an earlier release", "_NODE_ID=1", files{apacheData + metaFile: "cluster.id=c"}, "log.dirs=/tmp/kafka-logs ID=c"},
		{"the given id wins", "CLUSTER_ID=d", files{apacheData + metaFile: "cluster.id=c"}, "ID=d"},
		{"empty volume of root", "_NODE_ID=1", files{confluentData: "root"}, "log.dirs=/tmp/kafka-logs"},
		{"used volume of root", "_NODE_ID=1", files{confluentData: "root", confluentData + metaFile: ""}, "log.dirs=/var/lib/kafka/data"},
	})

	for _, id := range []string{" ", "id ", "id\n", `a\b`, "ü"} {
		_, err := Read(files{}.input("CLUSTER_ID=" + id))
		assert.Result(t, id, "", err, "error: is not a cluster id")
	}
}

func TestVolumeWithoutSettings(t *testing.T) {
	const combined, volume = "/tmp/kraft-combined-logs", "a / overlay\na /var/lib/kafka/data ext4\n"
	const parent = "a /var/lib/kafka ext4\n"
	anonymous := "/volumes/" + strings.Repeat("5e", 32) + "/_data /var/lib/kafka/data ext4\n"
	const unused = "they are not on the volume at /var/lib/kafka/data"
	const hidden = "an anonymous volume, and will not survive the container; they are not on the volume at /var/lib/kafka"
	const unwritable = "will not survive the container, because this user cannot write /var/lib/kafka/data"
	for _, c := range []struct {
		name, environ, mounts string
		more                  files
		dir, warning          string
	}{
		{"no volume", "", "a / overlay\n", nil, combined, ""},
		{"the usual volume", "", volume, nil, confluentData, ""},
		{"a tmpfs beside it", "", volume + "/ /tmp tmpfs\n", nil, confluentData, ""},
		{"apache/kafka's volume", "", volume + "a /tmp/kafka-logs ext4\n", nil, apacheData, ""},
		{"a volume at the default", "", volume + "a " + combined + " ext4\n", nil, combined, ""},
		{"a directory of the host's tmpfs at the default", "", volume + "a " + combined + " tmpfs\n", nil, combined, ""},
		{"own defaults with two directories", "", volume, files{"defaults": "log.dirs=/a,/b", "/a" + metaFile: ""}, "/a,/b", unused},
		{"own defaults deep in a volume", "", volume + "a /data ext4\n", files{"defaults": "log.dirs=/data/a/b"}, "/data/a/b", ""},
		{"a volume above the default", "", volume + "a /tmp ext4\n", nil, combined, ""},
		{"existing data", "", volume, files{combined + metaFile: ""}, combined, unused},
		{"a setting", "_LOG_DIRS=/e", volume, files{confluentData: "root"}, "/e", unused},
		{"a volume of root", "", volume, files{confluentData: "root"}, apacheData, unwritable},
		{"its second start", "", volume, files{confluentData: "root", apacheData + metaFile: ""}, apacheData, unwritable},
		{"a start after chown", "", volume, files{apacheData + metaFile: ""}, apacheData, unused},
		{"a volume of root in a read-only container", "", volume, files{confluentData: "root", "/tmp": "root"}, confluentData, ""},
		{"only the anonymous volume", "", anonymous, nil, confluentData, ""},
		{"a setting and no volume", "_LOG_DIRS=/e", anonymous, nil, "/e", ""},
		{"a setting with a similar name", "_LOG_DIRS=/var/lib/kafka/data2", volume, nil, confluentData + "2", unused},
		{"a mount point with a space", "", volume + `a /my\040data ext4`, files{"defaults": "log.dirs=/my data"}, "/my data", ""},
		{"a parent volume", "", parent + anonymous, nil, besideData, ""},
		{"a parent volume and an id", "_NODE_ID=1", parent + anonymous, nil, besideData, ""},
		{"a parent volume alone", "", parent, nil, besideData, ""},
		{"a parent volume with the usual directory", "", parent, files{confluentData: ""}, confluentData, ""},
		{"a volume at the default and an id", "_NODE_ID=1", anonymous + "a " + combined + " ext4", nil, combined, ""},
		{"that volume beside the usual one", "_NODE_ID=1", volume + "a " + combined + " ext4", nil, confluentData, ""},
		{"a listener that was added later", "_LISTENERS=A://:1", volume + "a /tmp ext4", files{combined + metaFile: ""}, combined, ""},
		{"a volume for temporary files", "_NODE_ID=1", anonymous + "a /tmp ext4", nil, confluentData, ""},
		{"a volume at another image's path", "", anonymous + "a /kafka ext4", nil, confluentData, "volume at /kafka"},
		{"a volume at the package's path", "", anonymous + "a /var/lib/gregor ext4", nil, confluentData, "volume at /var/lib/gregor"},
		{"a setting that misses the volume", "_LOG_DIRS=/e", anonymous + "a /data ext4", nil, "/e", "volume at /data"},
		{"one of two directories on a volume", "_LOG_DIRS=/a,/b", anonymous + "a /a ext4", nil, "/a,/b", "volume at /a"},
		{"volumes for other files", "", anonymous + "a /etc/kafka ext4\na /var/log/kafka ext4\na /opt/kafka/logs ext4", nil, confluentData, ""},
		{"both volumes", "", parent + volume, nil, confluentData, ""},
		{"both volumes and data in the parent", "", parent + volume, files{besideData + metaFile: ""}, besideData, ""},
		{"a parent volume of root", "", parent + anonymous, files{confluentParent: "root"}, confluentData, "cannot write /var/lib/kafka"},
		{"data in the anonymous volume", "", parent + anonymous, files{confluentData + metaFile: ""}, confluentData, hidden},
		{"a setting for the anonymous volume", "_LOG_DIRS=/var/lib/kafka/data/log", parent + anonymous, nil, confluentData + "/log", hidden},
	} {
		all := files{"defaults": "log.dirs=" + combined, mountTable: mountInfo(c.mounts)}
		maps.Copy(all, c.more)
		s := assert.Must(form{environ: c.environ, files: all}.read())
		assert.Equal(t, c.name, values(s)["log.dirs"], c.dir)
		warning := s.VolumeWarning(DataDirs{Logs: config.SplitList(c.dir)})
		if !strings.HasSuffix(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%s: the warning is %q, want %q", c.name, warning, c.warning)
		}
	}
}

func TestOtherDataOffTheVolume(t *testing.T) {
	s, logs := Settings{mounts: parseMounts(mountInfo("a /data ext4"))}, []string{"/data/log"}
	const lost = " are in /e, which is on no volume, and will not survive the container; they are not on the volume at /data"
	assert.Equal(t, "metadata", s.VolumeWarning(DataDirs{Logs: logs, Metadata: "/e"}), "the metadata files"+lost)
	assert.Equal(t, "journal", s.VolumeWarning(DataDirs{Logs: logs, Journal: "/e"}), "the journals"+lost)
	assert.Equal(t, "store", s.VolumeWarning(DataDirs{Logs: logs, Store: "/e"}), "the uploaded records"+lost)
	assert.Equal(t, "all on the volume", s.VolumeWarning(DataDirs{Logs: logs, Metadata: "/data/m", Store: "/data/s"}), "")

	s.mounts = parseMounts("2 1 8:0 a /data ro,relatime - ext4 /dev/sda rw")
	assert.Equal(t, "a read-only volume", s.VolumeWarning(DataDirs{Logs: []string{"/e"}}), "")
}

func TestBitnami(t *testing.T) {
	const dynamic = "_CFG_NODE_ID=1 _CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS="
	check(t, []form{
		{"both prefixes", "_CFG_A=1 _A=2 _BROKER_ID=4 _KRAFT_CLUSTER_ID=c", nil, "a=1 node.id=4 ID=c offsets.topic.replication.factor=1"},
		{"left over", "_PROCESS_ROLES=broker _LISTENERS=A://:1 _CFG_A=1 _KRAFT_CLUSTER_ID=c", nil, "a= ID=" + DefaultClusterID},
		{"port of the host", "_CFG_ADVERTISED_LISTENERS=PLAINTEXT://x:1", nil, "listeners=PLAINTEXT://:9092"},
		{"underscore", "_CFG_LISTENER_NAME_SASL_SSL_A=1", nil, "listener.name.sasl_ssl.a=1"},
		{"mounted file", "", files{"/bitnami/kafka/config/server.properties": "node.id=5"}, "node.id=5"},
		{"voters alone", "_CFG_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093", nil, "node.id= listeners=PLAINTEXT://:9092,CONTROLLER://:9093 FORMAT="},
		{"own bootstrap server", dynamic + "one:9093", nil, "FORMAT=--standalone"},
		{"another bootstrap server", dynamic + "two:9093", nil, "error: first voters"},
		{"several bootstrap servers", dynamic + "one:9093,two:9093", nil, "error: first voters"},
		{"initial controllers", dynamic + "two:9093 _INITIAL_CONTROLLERS=v", nil, "FORMAT=--initial-controllers,v"},
		{"no default password", "_CFG_LISTENERS=SASL_PLAINTEXT://:1", nil, "error: KAFKA_CLIENT_PASSWORDS"},
		{"too few passwords", "_CLIENT_USERS=a,b _CLIENT_PASSWORDS=c", nil, "error: has 2 items"},
	})
}

func TestZooKeeper(t *testing.T) {
	const zk = "_ZOOKEEPER_CONNECT=a:1,b:2/shop "
	kafkasVolume := files{confluentData + metaFile: "version=0\nbroker.id=1001"}
	check(t, []form{
		{"one broker", zk + "_BROKER_ID=-1", nil, "zookeeper.connect= node.id=1 process.roles=broker,controller FORMAT=--standalone"},
		{"in a file", "", files{"mounted": "zookeeper.connect=a\nbroker.id=0"}, "zookeeper.connect= node.id=0"},
		{"host name", zk + "_ADVERTISED_HOST_NAME=x", nil, "advertised.listeners=PLAINTEXT://x:9092"},
		{"authorizer", zk + "_AUTHORIZER_CLASS_NAME=" + config.ZooKeeperAuthorizers[0], nil, "authorizer.class.name=" + config.StandardAuthorizer},
		{"left over", zk + "_PROCESS_ROLES=broker", nil, "zookeeper.connect= process.roles=broker FORMAT="},
		{"own id", zk, nil, "ID=" + zooKeeperClusterID},
		{"Kafka's volume", zk, files{confluentData + metaFile: "version=0"}, "error: written by Apache Kafka"},
		{"a takeover", zk + "GREGOR_KAFKA_TAKEOVER=true", kafkasVolume, "zookeeper.connect=a:1,b:2/shop node.id=1001"},
		{"a takeover with roles", zk + "_GREGOR_KAFKA_TAKEOVER=true _PROCESS_ROLES=broker _BROKER_ID=2", kafkasVolume, "zookeeper.connect=a:1,b:2/shop"},
		{"after a takeover", zk, files{confluentData + metaFile: "version=0\nbroker.id=7", confluentData + takenOverFile: ""}, "zookeeper.connect= node.id=7"},
		{"rewritten", "_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1", files{confluentData + metaFile: "cluster.id=" + zooKeeperClusterID}, "error: empty volume"},
		{"replicas", zk + "_DEFAULT_REPLICATION_FACTOR=2", nil, "error: KAFKA_CONTROLLER_QUORUM_VOTERS"},
	})

	s := assert.Must(form{environ: zk + "_BROKER_ID=3"}.read())
	assert.Equal(t, "ensemble", s.ZooKeeper, &ZooKeeper{[]string{"a:1", "b:2"}, "/shop", 3})

	for servers, want := range map[string]bool{"localhost:2181": true, "[::1]:1": true, "keeper:2181": false, "localhost:1,b:1": false} {
		assert.Equal(t, servers+" is local", ZooKeeper{Servers: config.SplitList(servers)}.IsLocal(), want)
	}
}

// plainUsers lists who may log in at each of the listeners A, B and C.
func plainUsers(s Settings, candidates ...string) string {
	var users [][]string
	for _, listener := range []string{"A", "B", "C"} {
		login := assert.Must(jaas.Parse(values(s)[config.LoginProperty(listener, config.Plain)]))
		users = append(users, slices.DeleteFunc(slices.Clone(candidates), func(name string) bool { return login.Text("user_"+name) == "" }))
	}
	return fmt.Sprint(users)
}

const threeListeners = "KAFKA_LISTENERS=A://:1,B://:2,C://:3 KAFKA_SASL_ENABLED_MECHANISMS=PLAIN " +
	"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:SASL_PLAINTEXT "

func TestOrderOfLogins(t *testing.T) {
	module := func(user string) string { return jaas.PlainModule + " required user_" + user + "=x;" }
	mounted := files{"/j": "KafkaServer {" + module("all") + "}; b.KafkaServer {" + module("own") + "};"}
	environ := append(strings.Fields(threeListeners),
		"KAFKA_OPTS=-Djava.security.auth.login.config=/j", "KAFKA_LISTENER_NAME_C_PLAIN_SASL_JAAS_CONFIG="+module("set"))

	s := assert.Must(Read(mounted.input(environ...)))
	assert.Equal(t, "users", plainUsers(s, "all", "own", "set"), "[[all] [own] [set]]")
}

func TestBitnamiUsersStayOnTheirListeners(t *testing.T) {
	const environ = threeListeners + "_CLIENT_USERS=shop _CLIENT_PASSWORDS=p _INTER_BROKER_LISTENER_NAME=B _INTER_BROKER_PASSWORD=q " +
		"_CONTROLLER_LISTENER_NAMES=C _CONTROLLER_USER=voter"
	_, err := form{environ: environ}.read()
	assert.Result(t, "without a password", "", err, "error: KAFKA_CONTROLLER_PASSWORD")

	s := assert.Must(form{environ: environ + " _CONTROLLER_PASSWORD=r"}.read())
	assert.Equal(t, "PLAIN", plainUsers(s, "shop", "user", "voter"), "[[shop] [shop user] [voter]]")
	assert.Equal(t, "SCRAM", s.Users, []ScramUser{{config.ScramSHA256, "shop", "p"}, {config.ScramSHA512, "shop", "p"}})
}
