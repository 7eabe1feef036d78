package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/fettle-dev/fettle/internal/resident"
)

// startedAfter is when libraries are set up and connections made, as a rule.
const startedAfter = 2 * time.Second

// takeLittle lets the garbage collector run when the heap has grown by a quarter, not by all, of what is in use: what the
// controller holds is large in large clusters, and what it throws away is little. $GOGC says otherwise if it is set. What of the
// program only the start needed is given back, and no samples are kept for a profile of memory that nobody can ask for.
func takeLittle() {
	runtime.MemProfileRate = 0
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(25)
	}
	time.AfterFunc(startedAfter, resident.GiveBackProgram)
}
