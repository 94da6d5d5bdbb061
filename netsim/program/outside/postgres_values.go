//go:build !js && !wasip1

package outside

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// postgresStatement is a query or a prepared statement, with the types that the server has described.
type postgresStatement struct {
	sql        string
	parameters pgproto3.ParameterDescription
	columns    pgproto3.RowDescription
}

// observeResponse decodes a part of the response to m for ServerOutput.Statements. It ignores malformed messages,
// which the client will report.
func (c *postgresProxy) observeResponse(m pendingMessage, kind byte, body []byte) {
	var bind pgproto3.Bind
	_ = bind.Decode(m.bind)
	switch s := m.statement; kind {
	case 't':
		_ = s.parameters.Decode(body)
	case 'T':
		_ = s.columns.Decode(slices.Clone(body))
	case 'D':
		c.result.addRow(c.link, func() (cells []string) {
			var row pgproto3.DataRow
			_ = row.Decode(body)
			for i, column := range s.columns.Fields[:min(len(row.Values), len(s.columns.Fields))] {
				cells = append(cells, string(column.Name)+"="+c.formatValue(row.Values[i], column.DataTypeOID, bind.ResultFormatCodes, i))
			}
			return cells
		})
	case 'C', 'E':
		done := program.Statement{Text: s.sql, Result: strings.TrimSuffix(string(body), "\x00"), Failed: kind == 'E'}
		types := append(s.parameters.ParameterOIDs, make([]uint32, len(bind.Parameters))...)
		for i, value := range bind.Parameters {
			done.Parameters = append(done.Parameters, c.formatValue(value, types[i], bind.ParameterFormatCodes, i))
		}
		done.Changed = !done.Failed && writeStatement.MatchString(s.sql) && !strings.HasSuffix(done.Result, " 0")
		if failure := (pgproto3.ErrorResponse{}); done.Failed && failure.Decode(body) == nil {
			done.Result = failure.Message
		} else if done.Result == "SELECT 0" {
			done.Result = "no rows"
		}
		c.result.finish(c.link, done)
	}
}

// formatValue formats value number i of a message. formats is empty for text, or has one code for all values, or one
// code for each.
func (c *postgresProxy) formatValue(value []byte, oid uint32, formats []int16, i int) string {
	types := c.database.types
	if t, known := types.TypeForOID(oid); known && value != nil && len(formats) > 0 && formats[min(i, len(formats)-1)] == pgtype.BinaryFormatCode {
		switch decoded, _ := t.Codec.DecodeDatabaseSQLValue(types, oid, pgtype.BinaryFormatCode, value); decoded := decoded.(type) {
		case nil, []byte:
		case time.Time:
			return decoded.UTC().Format(time.RFC3339Nano)
		default:
			return fmt.Sprint(decoded)
		}
	}
	return formatValue(value)
}
