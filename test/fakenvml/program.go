package fakenvml

import (
	"fmt"
	"os"
	"testing"

	"github.com/fettle-dev/fettle/test/programs"
)

// Main sets program to the path of the real nvmlprobe and runs the tests. It is for TestMain and does not return.
func Main(m *testing.M, program *string) {
	var err error
	if *program, err = programs.Find("nvmlprobe"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}
