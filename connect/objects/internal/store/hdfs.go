// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path"
	"strings"

	"github.com/colinmarc/hdfs/v2"
	"github.com/colinmarc/hdfs/v2/hadoopconf"

	"gregor/connect"
	"gregor/internal/config"
	"gregor/internal/security/sasl/gssapi"
)

// hdfsScheme has the default port of a scheme, and the Hadoop property with the addresses of its NameNodes.
func hdfsScheme(scheme string) (port, property string) {
	switch scheme {
	case "hdfs":
		return "8020", "dfs.namenode.rpc-address"
	case "webhdfs":
		return "9870", "dfs.namenode.http-address"
	case "swebhdfs":
		return "9871", "dfs.namenode.https-address"
	}
	return "", ""
}

func splitHDFSURL(url string) (scheme, authority, dir string) {
	scheme, rest, _ := strings.Cut(url, "://")
	authority, dir, _ = strings.Cut(rest, "/")
	return strings.ToLower(scheme), authority, "/" + dir
}

// CheckHDFSURL is a connect.Setting.Check.
func CheckHDFSURL(url string) error {
	scheme, authority, _ := splitHDFSURL(url)
	if port, _ := hdfsScheme(scheme); port == "" || strings.Trim(authority, ", ") == "" || strings.ContainsAny(authority, "@?#") {
		return errors.New("must be hdfs://, webhdfs:// or swebhdfs:// followed by HOST:PORT or a name service")
	}
	return nil
}

// nameNodes resolves a name service, or a list of hosts.
func nameNodes(scheme, authority string, conf connect.Config) (addresses []string) {
	port, property := hdfsScheme(scheme)
	for _, id := range conf.List("dfs.ha.namenodes." + authority) {
		addresses = append(addresses, conf.String(property+"."+authority+"."+id))
	}
	if len(addresses) > 0 {
		return addresses
	}
	for host := range strings.SplitSeq(cmp.Or(conf.String(property+"."+authority), authority), ",") {
		if _, _, err := net.SplitHostPort(host); err != nil {
			host += ":" + port
		}
		addresses = append(addresses, strings.TrimSpace(host))
	}
	return addresses
}

// OpenHDFS returns the store at hdfs.url.
func OpenHDFS(ctx context.Context, c connect.Config, naming Naming) (Store, error) {
	access := connect.AccessFrom(ctx)
	conf, err := hadoopConfig(c.String("hadoop.conf.dir"), access)
	if err != nil {
		return nil, err
	}
	scheme, authority, dir := splitHDFSURL(cmp.Or(c.String("store.url"), c.String("hdfs.url")))
	options := hdfs.ClientOptionsFromConf(conf)
	options.Addresses = nameNodes(scheme, authority, connect.Config(conf))
	if err := logIn(&options, c, access); err != nil {
		return nil, err
	}
	var files fileSystem
	if scheme == "hdfs" {
		files, err = openRPC(ctx, options, c.Millis(TimeoutSetting))
	} else {
		files, err = openWebHDFS(c, access, options, scheme == "swebhdfs")
	}
	if err != nil {
		logOut(options)
		return nil, fmt.Errorf("connect to %s://%s: %w", scheme, authority, err)
	}
	return newRenamingStore(files, path.Join(dir, c.String("topics.dir")), c, naming), nil
}

func hadoopConfig(dir string, access connect.Access) (hadoopconf.HadoopConf, error) {
	if dir == "" {
		return nil, nil
	}
	if err := access.CheckPath(dir); err != nil {
		return nil, err
	}
	conf, err := hadoopconf.Load(dir)
	if err == nil && conf == nil {
		return nil, connect.InvalidSetting("hadoop.conf.dir", "%s has neither core-site.xml nor hdfs-site.xml", dir)
	}
	return conf, err
}

func logIn(options *hdfs.ClientOptions, c connect.Config, access connect.Access) (err error) {
	if !c.Bool("hdfs.authentication.kerberos") {
		if options.KerberosClient != nil {
			return connect.InvalidSetting("hdfs.authentication.kerberos", "the cluster in hadoop.conf.dir requires Kerberos")
		}
		options.User = cmp.Or(c.String("hdfs.user"), os.Getenv("HADOOP_USER_NAME"))
		if current, err := user.Current(); err == nil {
			options.User = cmp.Or(options.User, current.Username)
		}
		return nil
	}
	host, _ := os.Hostname()
	login := config.Kerberos{
		Principal: strings.ReplaceAll(c.String("connect.hdfs.principal"), "_HOST", strings.ToLower(host)),
		Keytab:    c.String("connect.hdfs.keytab"),
	}
	if err := access.CheckCredential(login.Keytab); err != nil {
		return err
	}
	if options.KerberosClient, err = gssapi.KeytabLogin(login); err != nil {
		return fmt.Errorf("authenticate to Kerberos as %s: %w", login.Principal, err)
	}
	service, _, _ := strings.Cut(c.String("hdfs.namenode.principal"), "@")
	options.KerberosServicePrincipleName = cmp.Or(service, options.KerberosServicePrincipleName, "nn/_HOST")
	return nil
}

func logOut(options hdfs.ClientOptions) {
	if options.KerberosClient != nil {
		options.KerberosClient.Destroy()
	}
}
