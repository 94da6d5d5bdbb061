package consensus

import "fmt"

// nopLogger drops the library's log: a Log tells by its results what others should know. What the
// library calls fatal is a state that it cannot be in, and stops the machine.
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
