package consensus

import "fmt"

// nopLogger discards the log output of the Raft library, since a Log reports through its results. Fatal messages
// indicate a broken invariant, and panic.
type nopLogger struct{}

func (nopLogger) Debug(...any)            {}
func (nopLogger) Debugf(string, ...any)   {}
func (nopLogger) Info(...any)             {}
func (nopLogger) Infof(string, ...any)    {}
func (nopLogger) Warning(...any)          {}
func (nopLogger) Warningf(string, ...any) {}
func (nopLogger) Error(...any)            {}
func (nopLogger) Errorf(string, ...any)   {}

func (nopLogger) Fatal(v ...any)            { panic("raft: " + fmt.Sprint(v...)) }
func (nopLogger) Fatalf(f string, v ...any) { panic("raft: " + fmt.Sprintf(f, v...)) }
func (nopLogger) Panic(v ...any)            { panic("raft: " + fmt.Sprint(v...)) }
func (nopLogger) Panicf(f string, v ...any) { panic("raft: " + fmt.Sprintf(f, v...)) }
