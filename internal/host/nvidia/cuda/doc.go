// Package cuda runs the tasks of protocol.CUDARequest with nothing but the driver's libcuda. Only nvmlprobe may import it, because its
// calls can hang or crash their process.
//
// It reports what it finds. Package gputest decides what that means for a GPU.
package cuda
