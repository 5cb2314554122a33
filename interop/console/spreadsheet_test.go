//go:build interop

// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/service/console/sheet"
)

// TestConsoleSpreadsheet lets LibreOffice read an export.
func TestConsoleSpreadsheet(t *testing.T) {
	t.Parallel()
	cells := []string{
		"=1+1", "+1", "-1", "@A1", "'a", "00123", "1.10", "1e5", "2026-01-02", "true", "-9223372036854775808", "18446744073709551615",
		"<img src=x onerror=alert(1)>&amp;]]>", `{"a":"b,c"}`, "  spaces  ", "a\tb",
		"a\nb", "a\tb\nc", "a\rb", "a\x01\x1b\x7fb", "a\x00b", "\u202eb 注文 שלום 😀",
		"_x0041_ _x41_ _x005F_", "_x0041_x0042_", strings.Repeat("x", 32767),
		strings.Repeat("header=value\n", 999) + "last=", "a\r\nb", "a\xffb", strings.Repeat("y", 10_000_000),
	}
	// What a cell cannot hold.
	changed := map[string]string{"a\r\nb": "a\nb", "a\xffb": "a\ufffdb", cells[len(cells)-1]: strings.Repeat("y", 32753) + "…[truncated]"}

	var workbook bytes.Buffer
	w, dir := sheet.NewXLSX(&workbook), t.TempDir()
	file := filepath.Join(dir, "export.xlsx")
	if err := errors.Join(w.Write(cells), w.Close(), os.WriteFile(file, workbook.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	const commasQuotesUTF8 = "csv:Text - txt - csv (StarCalc):44,34,76"
	output, err := exec.CommandContext(t.Context(), "soffice", "-env:UserInstallation=file://"+dir,
		"--headless", "--convert-to", commasQuotesUTF8, "--outdir", dir, file).CombinedOutput()
	text, unread := os.ReadFile(filepath.Join(dir, "export.csv"))
	got, malformed := csv.NewReader(bytes.NewReader(text)).Read()
	if err := errors.Join(err, unread, malformed); err != nil || len(got) != len(cells) {
		t.Fatalf("%d cells: %v\n%s", len(got), err, output)
	}
	for i, cell := range cells {
		if want := cmp.Or(changed[cell], cell); got[i] != want {
			t.Errorf("got %.60q (%d bytes), want %.60q (%d bytes)", got[i], len(got[i]), want, len(want))
		}
	}
}
