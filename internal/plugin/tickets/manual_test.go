package tickets

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

func TestManualDescribesEachKey(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/tickets.md")
	must.NoError(t, err)
	for _, kind := range []reflect.Type{reflect.TypeFor[Listing](), reflect.TypeFor[Ticket](), reflect.TypeFor[Task](), reflect.TypeFor[OpenFault](), reflect.TypeFor[PlannedHold]()} {
		for field := range kind.Fields() {
			if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); key != "" && !strings.Contains(string(page), "`"+key+"`") {
				t.Errorf("the manual lacks the key %s of %s", key, kind.Name())
			}
		}
	}
}
