package xid

import (
	"time"

	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
)

// driverRules match failures that the driver logs without an Xid. Both also occur once while a healthy host starts, for
// example before the fabric manager runs. The driver repeats them each time that a process opens the GPU.
var driverRules = []tally.Rule{
	{
		Reason: InitFailed, Texts: []string{"RmInitAdapter failed"},
		Pattern: tally.NewPattern(`^NVRM: (?:GPU (?P<object>[0-9a-f:.]+[0-9a-f]): )?RmInitAdapter failed`),
		Count:   3, Within: 10 * time.Minute, Ends: reinitialised,
	},
	{
		Reason: LinkDetectionFailed, Texts: []string{"Failed to update Rx Detect Link mask"},
		Pattern: tally.NewPattern(`^NVRM: (?:GPU\d+ )?knvlinkUpdatePostRxDetectLinkMask`),
		Count:   5, Within: 10 * time.Minute, Ends: reinitialised,
	},
}

var reinitialised = &tally.Rule{Texts: endTexts, Match: parseReinit}
