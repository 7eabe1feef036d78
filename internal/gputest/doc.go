// Package gputest finds out whether the NVIDIA GPUs of a host work: it starts CUDA, and tests them under load. It runs nvmlprobe for
// that, evaluates its reports, and stores the results in the state directory, where the checks of package gpu read them.
//
// It makes no call to the driver itself, and must not import the checks.
package gputest
