// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"gregor/connect/sql/internal/cdc/logtest"
	"gregor/connect/sql/internal/cdc/offset"
)

const (
	itemsOID = 20000
	int4OID  = 23
)

// server stands in for PostgreSQL, with the table items and its column id. The suite connectors runs the real one.
type server struct {
	address string

	mu          sync.Mutex
	facts       facts
	slot        *slotState
	publication *publicationState
	tables      []table
	unlogged    []table
	ids         []int                     // These are the rows of items.
	log         []pgproto3.BackendMessage // A stream sends this, and then keepalives on request.
	failures    map[string]string         // It has an SQLSTATE for the beginnings of statements.
	statements  []string
	rewritten   bool
	keyless     bool
	// isNotValid makes the NOT NULL of id NOT VALID, and hasNull gives items a row that breaks it.
	isNotValid, hasNull bool

	live                []pgproto3.BackendMessage // A running stream sends this before its next keepalive.
	view                view
	writers, otherSlots []map[string]string
	definitions         []definition
	pasts               []partitionPast
	leaves              []leaf
	links               []partitionLink
	missing             []map[string]int // It is the answer to a lookup of one key.
	counts              map[string]int   // It has the rows of a noted key, by table.
	hasEqualKeys        bool
	isShuttingDown      bool
	streams             int // It counts those that are open.
	// clients has the addresses of the connections that are in use. The last messages of another connection can
	// arrive after a test has added changes for the next stream.
	clients map[string]bool
}

func newServer(t *testing.T) *server {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	s := &server{
		view:    view{Next: 1000, Table: itemsOID},
		address: listener.Addr().String(),
		clients: map[string]bool{},
		facts:   facts{Version: 170000, Slots: 10, Senders: 10, Level: "logical", User: "ada", Replicates: true, LogEnd: 100},
		tables: []table{{OID: itemsOID, Schema: "public", Name: "items", Identity: "d", Identified: true, Reachable: true,
			Readable: true}},
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go s.serve(conn)
		}
	}()
	return s
}

func (s *server) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// insert adds a transaction to the log.
func (s *server) insert(id int) {
	lsn := uint64(s.facts.LogEnd)
	for _, message := range [][]byte{
		logtest.Begin(uint32(id), lsn+9), logtest.Relation(itemsOID, "items", logtest.Column{Name: "id", Type: int4OID, IsIdentity: true}),
		logtest.Change('I', itemsOID, logtest.Row('N', strconv.Itoa(id))), logtest.Commit(lsn + 10),
	} {
		s.log = append(s.log, &pgproto3.CopyData{Data: logtest.Data(lsn, message)})
	}
	s.ids = append(s.ids, id)
	s.facts.LogEnd += 10
}

func (s *server) serve(conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	if _, err := b.ReceiveStartupMessage(); err != nil {
		return
	}

	isStream, isRefused := false, false
	s.change(func() { isRefused = s.isShuttingDown })
	if isRefused {
		b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: stateShuttingDown})
		b.Flush()
		return
	}
	defer s.change(func() {
		if isStream {
			s.streams--
		}
	})

	b.Send(&pgproto3.AuthenticationOk{})
	b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	for sql := ""; b.Flush() == nil; {
		message, err := b.Receive()
		if err != nil {
			return
		}
		s.change(func() {
			if s.isShuttingDown && !isStream {
				conn.Close()
			}
			hasLeft := !s.clients[conn.RemoteAddr().String()]
			switch m := message.(type) {
			case *pgproto3.Parse:
				sql = m.Query
			case *pgproto3.Bind:
				s.execute(b, sql, m.Parameters)
			case *pgproto3.Query:
				if hasLeft {
					return
				}
				isStream = s.execute(b, m.String, nil)
				if !isStream {
					b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
				}
			case *pgproto3.Sync:
				b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
			case *pgproto3.CopyData:
				if s.slot == nil { // The last feedback of a stopped task can arrive after a test has dropped the slot.
					return
				}
				s.slot.Confirmed = max(s.slot.Confirmed, offset.LSN(binary.BigEndian.Uint64(m.Data[9:])))
				if hasLeft {
					return
				}
				for _, message := range s.live {
					b.Send(message)
				}
				s.live = nil
				if wantsReply := m.Data[len(m.Data)-1] == 1; wantsReply {
					b.Send(&pgproto3.CopyData{Data: logtest.Keepalive(uint64(s.facts.LogEnd))})
				}
			}
		})
	}
}

func (s *server) execute(b *pgproto3.Backend, sql string, args [][]byte) (streams bool) {
	s.statements = append(s.statements, sql)
	for prefix, state := range s.failures {
		if strings.HasPrefix(sql, prefix) {
			b.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: state, Message: "refused"})
			return false
		}
	}
	switch {
	case strings.HasPrefix(sql, "START_REPLICATION"):
		b.Send(&pgproto3.CopyBothResponse{})
		for _, message := range s.log {
			b.Send(message)
		}
		s.log = nil
		s.streams++
		return true
	case strings.HasPrefix(sql, "CREATE_REPLICATION_SLOT"):
		if !strings.Contains(sql, "TEMPORARY") {
			s.slot = &slotState{Plugin: "pgoutput", Local: true, Confirmed: s.facts.LogEnd}
		}
		sendRows(b, []string{"", "", "", ""}, []string{"slot", s.facts.LogEnd.String(), "snapshot", "pgoutput"})
	case strings.HasPrefix(sql, "CREATE PUBLICATION"):
		s.publication = &publicationState{Everything: strings.Contains(sql, "ALL TABLES"), C: true, U: true, D: true, T: true}
		s.tables[0].Streamed, s.tables[0].Listed = true, !s.publication.Everything
	case strings.HasSuffix(sql, "DESC LIMIT 1"): // Without a highest key, chunks have no upper bound.
	case strings.HasPrefix(sql, `SELECT "id"`):
		s.sendItems(b, args)
	case strings.HasPrefix(sql, "SELECT name"):
		sendRows(b, []string{"name"}, []string{"a"})
	case strings.HasPrefix(sql, "SELECT to_jsonb"):
		s.sendCatalog(b, sql, args)
	}
	b.Send(&pgproto3.CommandComplete{CommandTag: []byte("OK")})
	return false
}

func (s *server) sendItems(b *pgproto3.Backend, args [][]byte) {
	after := 0
	if len(args) > 0 {
		after, _ = strconv.Atoi(string(args[0]))
	}
	var rows [][]string
	for _, id := range s.ids {
		if id > after {
			rows = append(rows, []string{fmt.Sprint(id)})
		}
	}
	sendRows(b, []string{"id"}, rows...)
}

func (s *server) sendCatalog(b *pgproto3.Backend, sql string, args [][]byte) {
	definitions := slices.DeleteFunc(slices.Clone(s.definitions), func(d definition) bool {
		return len(args) == 0 || !strings.Contains(string(args[0]), oidText(d.OID))
	})
	var rewritten []map[string]string
	if s.rewritten {
		rewritten = append(rewritten, map[string]string{"name": "items"})
	}
	keys := []key{{Columns: []string{"id"}, Total: true}}
	if s.keyless {
		keys = nil
	}
	var rows [][]string
	for name, count := range s.counts {
		if strings.Contains(sql, `SELECT FROM ONLY "public"."`+name+`" WHERE`) {
			rows = append(rows, []string{fmt.Sprintf(`{"place": 0, "rows": %d}`, count)})
		}
	}
	if s.hasEqualKeys && strings.Contains(sql, "HAVING count(*) > 1") {
		rows = append(rows, []string{`{"found": true}`})
	}
	if s.hasNull && strings.Contains(sql, `"id" IS NULL) LIMIT 1`) {
		rows = append(rows, []string{`{}`})
	}
	for query, answer := range map[string]any{
		factsQuery: []facts{s.facts}, slotQuery: []*slotState{s.slot}, publicationQuery: []*publicationState{s.publication},
		tablesQuery: s.tables, unloggedQuery: s.unlogged, rewrittenQuery: rewritten, keyQuery: keys,
		viewQuery: []view{s.view}, writersQuery: s.writers, otherSlotQuery: s.otherSlots, definitionsQuery: definitions,
		partitionsQuery: s.pasts, leavesQuery: s.leaves, attachmentsQuery: s.links, insertEndQuery: []view{s.view},
		(&sentKeys{columns: []string{"id"}}).missingKeysQuery(`"public"."items"`, 1): s.missing,
		attributesQuery: []attribute{{Name: "id", Number: 1, Type: int4OID, Modifier: -1, NotNull: true, NotValidated: s.isNotValid}},
		typeQuery:       []typeRow{{Name: "int4", Kind: "b"}},
	} {
		var documents []json.RawMessage
		text, _ := json.Marshal(answer)
		_ = json.Unmarshal(text, &documents)
		for _, document := range documents {
			if strings.Contains(sql, query) && string(document) != "null" {
				rows = append(rows, []string{string(document)})
			}
		}
	}
	if strings.Contains(sql, leavesQuery) { // The partitions are dropped right after they were read.
		s.leaves = nil
	}
	sendRows(b, []string{"to_jsonb"}, rows...)
}

func sendRows(b *pgproto3.Backend, names []string, rows ...[]string) {
	var description pgproto3.RowDescription
	for _, name := range names {
		description.Fields = append(description.Fields, pgproto3.FieldDescription{Name: []byte(name)})
	}
	b.Send(&description)
	for _, row := range rows {
		b.Send(&pgproto3.DataRow{Values: asBytes(row)})
	}
}

func (s *server) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, s.address)
	if err != nil {
		return nil, err
	}
	s.change(func() { s.clients[conn.LocalAddr().String()] = ctx.Err() == nil })
	return clientConn{conn, s}, nil
}

// clientConn tells the server at once when it is closed.
type clientConn struct {
	net.Conn
	server *server
}

func (c clientConn) Close() error {
	c.server.change(func() { delete(c.server.clients, c.LocalAddr().String()) })
	return c.Conn.Close()
}

// ran returns the position of the first statement that contains a text, or -1.
func (s *server) ran(text string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, statement := range s.statements {
		if strings.Contains(statement, text) {
			return i
		}
	}
	return -1
}
