// SPDX-License-Identifier: Apache-2.0

package httpd

import (
	"gregor/internal/config"
	"gregor/internal/service"
)

// Properties are the settings that all services with a Server accept.
var Properties = service.Properties{
	{Name: "listeners", Type: config.List, Doc: "The addresses to listen on, as http://HOST:PORT or https://HOST:PORT."},
	{Name: "max.connections", Type: config.Int, Default: "10000", Valid: config.AtLeast(1), Doc: "The most connections of one listener."},
	{Name: "host.name", Type: config.String, Doc: "Another name for rest.advertised.host.name."},
	{Name: "rest.advertised.host.name", Type: config.String, Doc: "The host at which other nodes reach this one."},
	{Name: "rest.advertised.port", Type: config.String, Doc: "The port at which other nodes reach this one."},
	{Name: "rest.advertised.listener", Type: config.String, Doc: "The listener that other nodes use: http or https."},
	{Name: "access.control.allow.origin", Type: config.List, Doc: "The sites whose pages may call the service."},
	{Name: "access.control.allow.methods", Type: config.String, Default: "GET,POST,HEAD", Doc: "The methods that these pages may use."},
	{Name: "access.control.allow.headers", Type: config.String, Default: "Accept,Authorization,Content-Type,X-Requested-With", Doc: "The headers that these pages may send."},
	{Name: "gregor.hosts", Type: config.List, Doc: "Further host names of this server; * allows all."},
	{Name: "gregor.login", Type: config.String, Default: "auto", Valid: config.OneOf("auto", "required", "none"), Doc: "Whether clients authenticate; auto follows the cluster."},
	{Name: "ssl.*", Doc: "The key store, the trust store and client certificates, as for a Kafka listener."},
	{Name: "listeners.https.*", Doc: "The settings ssl.* with this prefix replace all those without it."},
	{Name: "enable", Type: config.String, Doc: "Whether a broker starts the service in its process."},
	{Name: "super.users", Type: config.String, Doc: "The brokers' super users, for a standalone service that accepts client certificates."},
}
