// Package fsworker makes file system calls that may hang, in a child process (the prober).
//
// A call on an unresponsive network mount or a frozen disk blocks its thread in the kernel, where signals cannot
// interrupt it. In the child this costs only one thread, while the agent continues, can stop, and learns that the call hangs. A
// hung call is not repeated until it returns, and other calls continue in the same child. The child is killed and
// replaced only if it stops responding entirely. It is started on the first call, and ends after it if that was a write check.
package fsworker
