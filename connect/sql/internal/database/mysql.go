// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"gregor/connect"
	"gregor/connect/internal/remote"
	"gregor/internal/base/wait"
)

// MySQL is the dialect of MariaDB and MySQL.
var MySQL = Dialect{
	quote: "`", maxName: 64, timestampLayout: "2006-01-02 15:04:05.999999",
	types: [...]string{
		Text: "LONGTEXT CHARACTER SET utf8mb4", Bool: "BOOLEAN", Int8: "TINYINT", Int16: "SMALLINT", Int32: "INT", Int64: "BIGINT",
		Float32: "FLOAT", Float64: "DOUBLE", Bytes: "LONGBLOB", Date: "DATE", Time: "TIME(3)", Timestamp: "DATETIME(3)", JSON: "JSON",
	},
	tablesQuery: `SELECT table_schema, table_name, IF(table_type IN ('BASE TABLE', 'SYSTEM VERSIONED'), 'TABLE', table_type) FROM information_schema.tables
		WHERE IF(? = '', table_schema = DATABASE(), table_schema LIKE ?) ORDER BY 1, 2`,
	columnsQuery: `SELECT column_name, is_nullable = 'NO', extra LIKE '%auto_increment%' FROM information_schema.columns
		WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?`,
}

type mysql struct {
	pool      *sql.DB
	conn      *sql.Conn
	maxPacket int
}

func (s Server) openMySQL(ctx context.Context, h host) (_ Conn, err error) {
	config := driver.NewConfig()
	config.Net = "tcp"
	config.Addr = net.JoinHostPort(h.name, h.port)
	config.DBName = s.database
	config.User, config.Passwd = s.User, s.Password
	config.DialFunc = s.Access.DialContext
	config.Logger = &driver.NopLogger{}
	config.MaxAllowedPacket = 0
	config.Params = map[string]string{
		"autocommit":        "1",
		"sql_mode":          "CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'STRICT_ALL_TABLES')", // Values are refused instead of cut.
		"net_write_timeout": "3600",                                                        // A scan waits while Kafka is slow.
	}
	mode, _ := s.tlsMode()
	config.AllowFallbackToPlaintext = mode == "prefer"
	if config.TLS, err = s.mysqlTLS(mode, h); err != nil {
		return nil, err
	}
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, err
	}
	m := &mysql{pool: sql.OpenDB(connector)}
	if m.conn, err = m.pool.Conn(ctx); err == nil {
		err = m.conn.QueryRowContext(ctx, "SELECT @@max_allowed_packet").Scan(&m.maxPacket)
	}
	if err != nil {
		m.Close()
		return nil, mysqlError(fmt.Errorf("connecting to %s: %w", config.Addr, err))
	}
	return m, nil
}

func (s Server) mysqlTLS(mode string, h host) (*tls.Config, error) {
	if mode == "disable" {
		return nil, nil
	}
	o := s.options
	settings := connect.Config{
		"ssl.truststore.location": strings.TrimPrefix(cmp.Or(o["serversslcert"], o["trustcertificatekeystoreurl"]), "file:"),
		"ssl.truststore.password": o["trustcertificatekeystorepassword"],
		"ssl.keystore.location":   strings.TrimPrefix(cmp.Or(o["keystore"], o["clientcertificatekeystoreurl"]), "file:"),
		"ssl.keystore.password":   cmp.Or(o["keystorepassword"], o["clientcertificatekeystorepassword"]),
	}
	if mode != "verify-full" {
		settings["ssl.endpoint.identification.algorithm"] = ""
	}
	config, err := remote.TLS(s.Access, settings, "", h.name)
	if err == nil && (mode == "prefer" || mode == "require") { // These modes encrypt and do not verify.
		config.InsecureSkipVerify = true
		config.VerifyConnection = nil
		config.VerifyPeerCertificate = nil
	}
	return config, err
}

func (*mysql) Dialect() *Dialect { return &MySQL }

func (m *mysql) Query(ctx context.Context, s Statement, begin func([]Column) (RowFunc, error)) error {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	rows, err := m.conn.QueryContext(ctx, s.SQL, s.Args...)
	if err != nil {
		return mysqlError(err)
	}
	defer rows.Close()
	if err := readMySQLRows(rows, begin); err != nil {
		abort()
		return err
	}
	return mysqlError(rows.Err())
}

func readMySQLRows(rows *sql.Rows, begin func([]Column) (RowFunc, error)) error {
	types, err := rows.ColumnTypes()
	if err != nil {
		return err
	}
	columns := make([]Column, len(types))
	row := make([][]byte, len(types))
	targets := make([]any, len(types))
	for i, t := range types {
		columns[i], targets[i] = mysqlColumn(t), (*sql.RawBytes)(&row[i])
	}
	each, err := begin(columns)
	for err == nil && rows.Next() {
		if err = rows.Scan(targets...); err == nil {
			err = each(row)
		}
	}
	return err
}

func mysqlColumn(t *sql.ColumnType) Column {
	c := Column{Name: t.Name(), Type: mysqlTypes[t.DatabaseTypeName()]}
	if c.Type == Decimal {
		precision, scale, _ := t.DecimalSize()
		c.Precision = int(max(1, precision))
		c.Scale = int(scale)
	}
	return c
}

var mysqlTypes = map[string]Type{
	"TINYINT": Int8, "UNSIGNED TINYINT": Int16, "SMALLINT": Int16, "YEAR": Int16, "UNSIGNED SMALLINT": Int32, "MEDIUMINT": Int32,
	"UNSIGNED MEDIUMINT": Int32, "INT": Int32, "UNSIGNED INT": Int64, "BIGINT": Int64, "UNSIGNED BIGINT": Int64,
	"FLOAT": Float32, "DOUBLE": Float64, "DECIMAL": Decimal, "JSON": JSON,
	"DATE": Date, "TIME": Time, "DATETIME": Timestamp, "TIMESTAMP": Timestamp,
	"BIT": Bytes, "BINARY": Bytes, "VARBINARY": Bytes, "TINYBLOB": Bytes, "BLOB": Bytes, "MEDIUMBLOB": Bytes, "LONGBLOB": Bytes,
	"GEOMETRY": Bytes, "VECTOR": Bytes,
}

func (m *mysql) Exec(ctx context.Context, statements ...Statement) error {
	for _, s := range statements {
		if size := packetSize(s); size > m.maxPacket { // The server would close the connection.
			return remote.BadData(fmt.Errorf("the row has %d bytes, more than the server's max_allowed_packet of %d", size, m.maxPacket))
		}
		if _, err := m.conn.ExecContext(ctx, s.SQL, s.Args...); err != nil {
			return mysqlError(err)
		}
	}
	return nil
}

func packetSize(s Statement) int {
	const argOverhead = 12
	size := len(s.SQL) + argOverhead*len(s.Args)
	for _, arg := range s.Args {
		switch v := arg.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	return size
}

// innodbCacheIdle is how long nobody must have read innodb_trx before InnoDB refreshes it.
const innodbCacheIdle = 100 * time.Millisecond

// Writers pauses first, which also lets an insert that has just drawn its id start its transaction.
func (m *mysql) Writers(ctx context.Context) (ids []string, err error) {
	readOnly, err := Value(ctx, m, "SELECT @@read_only")
	if err != nil {
		return nil, err
	}
	if readOnly != "0" && readOnly != "OFF" {
		return nil, fmt.Errorf("%w on a replica", ErrWritersHidden)
	}
	for attempt := range 4 {
		if err := wait.Sleep(ctx, innodbCacheIdle+rand.N(innodbCacheIdle/2<<attempt)); err != nil {
			return nil, err
		}
		if ids, err = m.readTransactions(ctx); !errors.Is(err, ErrWritersStale) {
			break
		}
	}
	if e, ok := errors.AsType[*driver.MySQLError](err); ok && e.Number == errNeedsPrivilege {
		return nil, fmt.Errorf("%w without the PROCESS privilege", ErrWritersHidden)
	}
	return ids, err
}

// readTransactions knows that the table is current if it shows this very query.
func (m *mysql) readTransactions(ctx context.Context) (ids []string, _ error) {
	if err := m.Exec(ctx, Statement{SQL: "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"}, Statement{SQL: "START TRANSACTION WITH CONSISTENT SNAPSHOT"}); err != nil {
		return nil, err
	}
	rows, err := Strings(ctx, m, "SELECT trx_query LIKE '%"+strconv.FormatUint(rand.Uint64(), 36)+"%', trx_rows_modified + trx_lock_structs > 0, trx_id FROM information_schema.innodb_trx")
	if err := cmp.Or(m.Exec(ctx, Statement{SQL: "COMMIT"}), err); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(rows, func(row []string) bool { return row[0] == "1" }) {
		return nil, ErrWritersStale
	}
	for _, row := range rows {
		if row[1] == "1" {
			ids = append(ids, row[2])
		}
	}
	return ids, nil
}

func (m *mysql) Close() {
	if m.conn != nil {
		_ = m.conn.Close()
	}
	_ = m.pool.Close()
}

// Error numbers whose SQLSTATE says too little.
const (
	errDuplicateColumn = 1060
	errTableName       = 1103
	errTooManyColumns  = 1117
	errRowSize         = 1118
	errColumnName      = 1166
	errLockTimeout     = 1205
	errNeedsPrivilege  = 1227
	errTruncated       = 1265
	errReadOnly        = 1290
	errCharacter       = 1300
	errNoDefault       = 1364
	errWrongValue      = 1366
	errCheck           = 3819
)

func mysqlError(err error) error {
	e, ok := errors.AsType[*driver.MySQLError](err)
	if !ok {
		return remote.Retriable(err)
	}
	switch e.Number {
	case errLockTimeout, errReadOnly:
		return connect.Retriable(err)
	case errDuplicateColumn, errTableName, errTooManyColumns, errRowSize, errColumnName,
		errTruncated, errCharacter, errNoDefault, errWrongValue, errCheck:
		return remote.BadData(err)
	}
	switch state := string(e.SQLState[:]); {
	case hasPrefix(state, "08", "40", "70100"): // connection, deadlock, killed
		return connect.Retriable(err)
	case hasPrefix(state, "22", "23", "44", "45"): // data, constraint, view, trigger
		return remote.BadData(err)
	case hasPrefix(state, "28"):
		return connect.Permanent(err)
	}
	return err
}
