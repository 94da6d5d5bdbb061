// Package format reads and writes history files. docs/checker/formats.md describes the formats.
//
//	r, err := format.Open("history.edn", format.Auto)
//	…
//	defer r.Close()
//	history, err := r.ReadAll()
//
// # Reading order
//
//	format.go           the names of the formats
//	reader.go           Reader, which drives a parser from an input to an output
//	error.go            errors and their positions
//	decompress.go       gzip and zstd
//	input_buffer.go     the input buffer of the parsers; lines
//	detect.go           format detection
//	directory.go        histories that are directories
//	parser_output.go    the parsers' output: operations, names and warnings
//	times.go            times and their units
//	alloc_linux.go      allocating a long history; alloc_other.go
//	truncated.go        reading a truncated history
//	write.go            Write, and its validation
//	adapt.go            the capabilities of each format, and adapting a history to them
//
// The formats of this project:
//
//	text.go             the text format; text_split.go splits its lines, text_write.go writes it
//	jsonl.go            JSON lines; jsonl_write.go
//
// The formats of other tools:
//
//	value.go            EDN and JSON values; value_scanner.go parses them, value_scanner_string.go their strings
//	value_canonical.go  the canonical spelling of a value
//	jepsen.go           converting Jepsen's events to operations; jepsen_operations.go, jepsen_concat.go
//	jepsen_read.go      reading its events from EDN, JSON and logs; jepsen_write.go writes them
//	numeric_history.go  shared code of the formats whose keys and values are numbers
//	plume.go            Plume and PolySI
//	awdit.go            AWDIT's tests
//	dbcop.go            dbcop's bincode; dbcop_json.go, dbcop_text.go
//	cobra.go            Cobra; viper.go
package format
