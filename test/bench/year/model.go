package year

import "time"

// These are the assumptions of the model, which all runs share. The table in docs/development/benchmarks.md states them.
const (
	gpusPerNode = 8
	rebootTime  = 10 * time.Minute
	// checkTime is how long the checks take to run again after work.
	checkTime = time.Minute

	shortestJob, longestJob = time.Hour, 48 * time.Hour
	// schedulingTime is how soon idle GPUs get a job.
	schedulingTime = 10 * time.Minute
	checkpointTime = time.Hour
	// A group of nodes runs one job for largeJobTime. The next one starts up to longestGap later.
	groupSize, largeJobTime, longestGap = 4, 14 * day, 112 * day
	// The nodes of one in sharedOneIn groups run sharedSeats jobs each.
	sharedOneIn, sharedSeats = 10, 4
	// No selector names the pods of one in unselectedOneIn jobs.
	unselectedOneIn = 10
	// A job exits crashTime after a fault that halts it has shown. With one in hangsOneIn faults, it stays until its end instead.
	crashTime, hangsOneIn = time.Minute, 3
	// slowdown is the share of its work that a whole job loses to a slow link or a hot GPU.
	slowdown = 0.25
	// spareParts is how many fans, and how many power supplies, a node can lose. The next failure stops it.
	spareParts = 1

	// transientTime is the length of the longest fault that a reboot cures.
	transientTime = time.Hour
	// errorTime is how long a faulty part takes under load to log or count its next error, and heatTime to become hot.
	errorTime, heatTime = 2 * time.Hour, 5 * time.Minute
	// These are the odds that an Xid is fatal, and that a first replacement cures nothing.
	fatalOneIn, failsOneIn = 3, 5
	// faultsPerFalseAlarm counts the faults that need a repair.
	faultsPerFalseAlarm = 20

	// readingTime is how long people take to read a ticket.
	readingTime = 15 * time.Minute
	// deliveryTime is how long a part takes if the trace does not tell.
	deliveryTime = day
	// longestDelivery limits the time of each part in the run with fast parts.
	longestDelivery = 3 * day
	// swapTime is how long a replacement takes, and releaseTime how long the technician then waits for the checks.
	swapTime, releaseTime = 40 * time.Minute, 5 * time.Minute
	// patience is how long the technician waits for a node without a sound job to become safe to switch off.
	patience = time.Hour
	// noFaultFoundTime is when the technician releases a node with nothing to replace. It exceeds returnTime, to hide no late return.
	noFaultFoundTime = day

	// The GPU test finds one in testFindsOneIn of the Xids and ECC errors that a reboot has hidden. It takes fleet.GPUTestTime.
	testFindsOneIn = 4
)
