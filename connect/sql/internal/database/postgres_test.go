// SPDX-License-Identifier: Apache-2.0

package database

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/connect/internal/remote"
	fake "gregor/connect/sql/internal/databasetest"
)

func openFake(t *testing.T, answer func(sql string, args []string) fake.Result) Conn {
	server := &fake.Server{Answer: answer}
	config := connect.Config{"connection.url": fake.URL, "db.timezone": "UTC"}
	_, conn, err := Connect(server.Context(t.Context()), config, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

// classOf names what a task does about an error.
func classOf(err error) string {
	switch {
	case err == nil:
		return "none"
	case remote.IsBadData(err):
		return "bad data"
	case errors.As(err, new(*connect.RetriableError)):
		return "retriable"
	case errors.As(err, new(*connect.PermanentError)):
		return "permanent"
	}
	return "restart"
}

func TestPostgresErrors(t *testing.T) {
	conn := openFake(t, func(state string, _ []string) fake.Result { return fake.Result{State: state} })
	for state, want := range map[string]string{
		"40P01": "retriable", "53100": "retriable", "25006": "retriable", "23505": "bad data", "22003": "bad data",
		"28P01": "permanent", "42501": "restart",
	} {
		err := conn.Exec(t.Context(), Statement{SQL: state})
		if got := classOf(err); got != want {
			t.Errorf("SQLSTATE %s is %s, want %s", state, got, want)
		}
		if got := classOf(Final(err)); got == "retriable" {
			t.Errorf("SQLSTATE %s is still retriable after Final", state)
		}
	}
}

func TestPostgresArguments(t *testing.T) {
	conn := openFake(t, func(_ string, args []string) fake.Result { return fake.Rows(args) })
	got, err := Strings(t.Context(), conn, "echo", "text", []byte{0, 255}, int64(-5), true, nil)
	if want := []string{"text", `\x00ff`, "-5", "true", ""}; err != nil || !slices.Equal(got[0], want) {
		t.Errorf("arguments = %q, %v; want %q", got, err, want)
	}
	if empty := new(argumentTexts).of([]any{"", nil}); empty[0] == nil || empty[1] != nil {
		t.Errorf("the empty text and nil = %#v, want only the second to be NULL", empty)
	}
}

func TestPostgresTables(t *testing.T) {
	const numeric10scale2, numeric5scaleMinus3 = 10<<16 | 2 + 4, 5<<16 | 0x7fd + 4
	conn := openFake(t, func(sql string, args []string) fake.Result {
		switch {
		case sql == Postgres.tablesQuery:
			return fake.Rows([]string{"shop", "orders", "TABLE"}, []string{"shop", "totals", "VIEW"})
		case sql == Postgres.columnsQuery && args[1] == "orders":
			return fake.Rows([]string{"id", "1", "1", "1", "0", "0", fake.Null}, []string{"own type", "0", "0", "0", "0", "0", "1184"})
		case strings.HasSuffix(sql, "LIMIT 0"):
			return fake.Result{Columns: []fake.Column{
				{Name: "id", OID: fake.Bigint}, {Name: "price", OID: fake.Numeric, Modifier: numeric10scale2},
				{Name: "thousands", OID: fake.Numeric, Modifier: numeric5scaleMinus3}, {Name: "own type", OID: 99999},
			}}
		case sql == "bytes":
			return fake.Result{Columns: []fake.Column{{OID: fake.Bytea}}, Rows: [][]string{{`\x6869`}}}
		case strings.Contains(sql, "CURRENT_TIMESTAMP"):
			return fake.Rows([]string{"1970-01-01 00:01:00+00"})
		}
		return fake.Rows()
	})
	ctx := t.Context()
	want := []Column{
		{Name: "id", Type: Int64, NotNull: true, AutoIncrement: true, Primary: true},
		{Name: "price", Type: Decimal, Precision: 10, Scale: 2},
		{Name: "thousands", Type: Decimal, Precision: 5, Scale: -3},
		{Name: "own type", Type: Text, IsArray: true, Element: Timestamp, Variant: Instant},
	}
	if got, err := Describe(ctx, conn, Table{Name: "orders"}); err != nil || !slices.Equal(got, want) {
		t.Errorf("columns = %v, %v; want %v", got, err, want)
	}
	if got, err := Describe(ctx, conn, Table{Name: "missing"}); got != nil || err != nil {
		t.Errorf("columns of a missing table = %v, %v; want none", got, err)
	}
	if got, err := Tables(ctx, conn, "", []string{"view"}); err != nil || len(got) != 1 || got[0].String() != "shop.totals" {
		t.Errorf("views = %v, %v; want shop.totals", got, err)
	}
	if got, err := Value(ctx, conn, "bytes"); got != "hi" || err != nil {
		t.Errorf("bytea = %q, %v; want hi", got, err)
	}
	if got, err := Now(ctx, conn); got.Unix() != 60 || err != nil {
		t.Errorf("now = %v, %v; want a minute after 1970", got, err)
	}
}

func TestPostgresWriters(t *testing.T) {
	for last, want := range map[string]error{"open": nil, "replica": ErrWritersHidden} {
		conn := openFake(t, func(string, []string) fake.Result {
			return fake.Rows([]string{"prepared", "730"}, []string{last, "3/17"})
		})
		open, prepared, err := conn.Writers(t.Context())
		if !errors.Is(err, want) || !slices.Equal(prepared, []string{"730"}) || (err == nil && !slices.Equal(open, []string{"3/17"})) {
			t.Errorf("%s: open %v, prepared %v and error %v, want the error %v", last, open, prepared, err, want)
		}
	}
}

func TestPostgresQueryHasTheNotNullOfItsTables(t *testing.T) {
	conn := openFake(t, func(sql string, _ []string) fake.Result {
		if sql == postgresNotNullQuery {
			return fake.Rows([]string{"7.1"})
		}
		return fake.Result{Columns: []fake.Column{{Name: "id", Table: 7}, {Name: "note", Table: 7}, {Name: "sum"}}}
	})
	got, err := DescribeQuery(t.Context(), conn, "q")
	if err != nil || !got[0].NotNull || got[1].NotNull || got[2].NotNull {
		t.Errorf("columns = %v, %v; want only the first to be NOT NULL", got, err)
	}
}
