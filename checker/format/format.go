package format

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
)

// Format is the name of a history file format. The zero value means Auto.
type Format string

// The formats.
const (
	Auto       Format = "auto"        // detected from the content; only for reading
	Text       Format = "text"        // alice write photo p1
	JSONLines  Format = "jsonl"       // {"session":"alice","op":"write","key":"photo","version":"p1"}
	EDN        Format = "edn"         // {:type :ok, :f :txn, :value [[:w 1 2]], :process 0}
	JepsenJSON Format = "jepsen-json" // the same as JSON
	JepsenLog  Format = "jepsen-log"  // 0 :ok :write 2
	Plume      Format = "plume"       // w(1,2,0,0)
	AWDIT      Format = "awdit"       // the text of AWDIT's tests
	DBCop      Format = "dbcop"       // history.bincode
	DBCopJSON  Format = "dbcop-json"  //
	DBCopText  Format = "dbcop-text"  // [x:=1 y==2]
	Cobra      Format = "cobra"       // a directory with a binary log for each session
	Viper      Format = "viper"       // a directory with a JSON log for each session; only for reading
)

// All returns the formats, without Auto.
func All() []Format {
	return []Format{
		Text, JSONLines, EDN, JepsenJSON, JepsenLog, Plume, AWDIT, DBCop, DBCopJSON, DBCopText, Cobra, Viper,
	}
}

// Parse returns the format with the given name, ignoring case. It also accepts aliases, such as the names of tools
// that use a format.
func Parse(name string) (Format, error) {
	lower := strings.ToLower(name)
	switch lower {
	case "auto", "":
		return Auto, nil
	case "jepsen", "elle":
		return EDN, nil
	case "elle-json":
		return JepsenJSON, nil
	case "porcupine":
		return JepsenLog, nil
	case "polysi":
		return Plume, nil
	case "bincode":
		return DBCop, nil
	case "ndjson":
		return JSONLines, nil
	case "csv", "tsv":
		return Text, nil
	}
	names := []string{string(Auto)}
	for _, known := range All() {
		if lower == string(known) {
			return known, nil
		}
		names = append(names, string(known))
	}
	return "", fmt.Errorf("unknown format %.100q; the formats are %s", name, words.List(names))
}

// String returns the name.
func (f Format) String() string { return string(f) }
