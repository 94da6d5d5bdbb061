//go:build !js && !wasip1

package program

// errno is a WASI error number.
type errno uint32

// These are the error numbers that the simulator's system calls return to a program.
const (
	ok          errno = 0
	eAccess     errno = 2
	eInUse      errno = 3
	eNotHere    errno = 4
	eAgain      errno = 6
	eBadf       errno = 8
	eRefused    errno = 14
	eReset      errno = 15
	eExist      errno = 20
	eTooLarge   errno = 22
	eHost       errno = 23
	eInProgress errno = 26
	eIntr       errno = 27
	eInval      errno = 28
	eIO         errno = 29
	eIsDir      errno = 31
	eLoop       errno = 32
	eTooLong    errno = 35
	eLongName   errno = 37
	eNoEnt      errno = 44
	eNoSpace    errno = 51
	eNoSys      errno = 52
	eNotDir     errno = 54
	eNotEmpty   errno = 55
	eNoDevice   errno = 60
	eOverflow   errno = 61
	ePerm       errno = 63
	ePipe       errno = 64
	eTimedOut   errno = 73
)
