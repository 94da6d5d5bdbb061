package rewrite

// Core is the former name of EncodeCoreModule.
//
// Deprecated: use EncodeCoreModule.
func (m *Module) Core(wanted func(function int) bool) (wasm []byte, functions int, err error) {
	return m.EncodeCoreModule(wanted)
}

// Part is the former name of EncodeSingleFunctionModule.
//
// Deprecated: use EncodeSingleFunctionModule.
func (m *Module) Part(number int) (wasm []byte, err error) {
	return m.EncodeSingleFunctionModule(number)
}

// Function is the former name of FunctionAtTableSlot.
//
// Deprecated: use FunctionAtTableSlot.
func (m *Module) Function(slot uint32) (int, error) {
	return m.FunctionAtTableSlot(slot)
}

// Functions is the former name of NumFunctions.
//
// Deprecated: use NumFunctions.
func (m *Module) Functions() int {
	return m.NumFunctions()
}

// Key is the former name of FunctionHash.
//
// Deprecated: use FunctionHash.
func (m *Module) Key(f int) uint64 {
	return m.FunctionHash(f)
}

// Slack is the former name of MemoryPadding.
//
// Deprecated: use MemoryPadding.
const Slack = MemoryPadding

// Start is the former name of StartFunctionName.
//
// Deprecated: use StartFunctionName.
const Start = StartFunctionName

// Host is the former name of HostModuleName.
//
// Deprecated: use HostModuleName.
const Host = HostModuleName

// Load is the former name of LoadCallName.
//
// Deprecated: use LoadCallName.
const Load = LoadCallName

// Core is the former name of CoreModuleName.
//
// Deprecated: use CoreModuleName.
const Core = CoreModuleName

// Fuel is the former name of FuelGlobalName.
//
// Deprecated: use FuelGlobalName.
const Fuel = FuelGlobalName

// Races is the former name of RaceDetectorCallName.
//
// Deprecated: use RaceDetectorCallName.
const Races = RaceDetectorCallName

// Overflow is the former name of StackOverflowMarker.
//
// Deprecated: use StackOverflowMarker.
const Overflow = StackOverflowMarker
