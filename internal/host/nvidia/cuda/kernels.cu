// The kernels of the load test. `make kernels` compiles them to kernels.ptx, which the driver assembles for its GPU. They use only
// instructions that every GPU since Turing has, and include no header. Every block has 256 threads.
typedef unsigned int u32;
typedef unsigned long long u64;
const u32 threads = 256;

// mix is a bijection, so a wrong bit in its input always changes its result.
static __device__ u64 mix(u64 x) {
	x *= 0x9e3779b97f4a7c15ULL;
	return x ^ x >> 29;
}

struct alignas(16) Cell { u64 low, high; };

// pattern depends on the address, so that a write to the wrong place shows. An odd pass inverts the pass before it, so that every bit
// has been both 0 and 1.
static __device__ Cell pattern(const Cell *at, u32 pass) {
	u64 word = mix((u64)at + ((u64)(pass / 2 + 1) << 48));
	if (pass & 1) word = ~word;
	return {word, ~(word << 7 | word >> 57)};
}

// sweep checks what the pass before has written, and writes this pass. Each block covers 16 KiB. It adds the wrong cells to *wrong.
extern "C" __global__ void __launch_bounds__(threads) sweep(Cell *memory, u32 pass, u64 *wrong) {
	const int cells = 4;
	Cell *first = memory + (u64)blockIdx.x * threads * cells + threadIdx.x;
	Cell found[cells];
#pragma unroll
	for (int i = 0; i < cells; i++) found[i] = first[i * threads];
#pragma unroll
	for (int i = 0; i < cells; i++) {
		Cell *at = first + i * threads;
		Cell expected = pattern(at, pass - 1);
		if (pass > 0 && (found[i].low != expected.low || found[i].high != expected.high)) asm volatile("red.add.u64 [%0], 1;" ::"l"(wrong));
		*at = pattern(at, pass);
	}
}

// A round of the plain arithmetic has independent chains, which keep the units busy. Its inputs are random bits, which use more of each
// unit and draw more power than constants.
const int chains = 8, steps = 256;

// Multiplying by an odd number loses no bit.
static __device__ u64 integerRound(u64 sum) {
	u32 factor = (u32)sum | 1, addend = sum >> 32, x[chains];
#pragma unroll
	for (int i = 0; i < chains; i++) x[i] = (u32)mix(sum + i);
#pragma unroll 16
	for (int step = 0; step < steps; step++) {
#pragma unroll
		for (int i = 0; i < chains; i++) asm volatile("mad.lo.u32 %0, %0, %1, %2;" : "+r"(x[i]) : "r"(factor), "r"(addend));
	}
#pragma unroll
	for (int i = 0; i < chains; i++) sum = mix(sum + x[i]);
	return sum;
}

static __device__ u64 bitsOf(float x) { u32 bits; asm("mov.b32 %0, %1;" : "=r"(bits) : "f"(x)); return bits; }
static __device__ u64 bitsOf(double x) { u64 bits; asm("mov.b64 %0, %1;" : "=l"(bits) : "d"(x)); return bits; }
static __device__ void square(float &x, float c) { asm volatile("fma.rn.f32 %0, %0, %0, %1;" : "+f"(x) : "f"(c)); }
static __device__ void square(double &x, double c) { asm volatile("fma.rn.f64 %0, %0, %0, %1;" : "+d"(x) : "d"(c)); }

// The map x*x + c is chaotic for almost all c from -1.99 to -1.95, and stays between -2 and 2. So a wrong bit grows, where most
// other calculations would round it away.
template <typename Float> static __device__ u64 floatRound(u64 sum) {
	const Float scale = 1.0 / 4294967296.0;
	Float c = Float(-1.95) - Float(0.04) * scale * (u32)sum, x[chains];
#pragma unroll
	for (int i = 0; i < chains; i++) x[i] = scale * (u32)mix(sum + i);
#pragma unroll 16
	for (int step = 0; step < steps; step++) {
#pragma unroll
		for (int i = 0; i < chains; i++) square(x[i], c);
	}
#pragma unroll
	for (int i = 0; i < chains; i++) sum = mix(sum + bitsOf(x[i]));
	return sum;
}

// halves returns two random 16-bit floats, each from 0.5 to 2 with either sign.
static __device__ u32 halves(u64 x) { return ((u32)(mix(x) >> 16) & 0x87ff87ff) | 0x38003800; }

// Each warp multiplies a 16x8 by an 8x8 matrix in every step of every chain.
static __device__ u64 tensorRound(u64 sum) {
	const int inputs = 4;
	u32 a[inputs][2], b[inputs];
	float c[chains][4] = {};
#pragma unroll
	for (int i = 0; i < inputs; i++) a[i][0] = halves(sum + i), a[i][1] = halves(sum + inputs + i), b[i] = halves(sum + 2 * inputs + i);
#pragma unroll 8
	for (int step = 0; step < steps; step++) {
#pragma unroll
		for (int i = 0; i < chains; i++) {
			u32 *x = a[(i + step) % inputs], y = b[(i / inputs + i + 3 * step) % inputs];
			asm volatile("mma.sync.aligned.m16n8k8.row.col.f32.f16.f16.f32 {%0,%1,%2,%3}, {%4,%5}, {%6}, {%0,%1,%2,%3};"
				: "+f"(c[i][0]), "+f"(c[i][1]), "+f"(c[i][2]), "+f"(c[i][3]) : "r"(x[0]), "r"(x[1]), "r"(y));
		}
	}
#pragma unroll
	for (int i = 0; i < 4 * chains; i++) sum = mix(sum + bitsOf(c[i / 4][i % 4]));
	return sum;
}

struct Answer { u64 multiprocessor, checksum; };

// calculate does the same work in every block, so all checksums must be equal. After each round, a thread reads the result of another
// from a random place in shared memory. flip is 0, except to show that the test finds one wrong bit.
template <u64 (*round)(u64)> static __device__ void calculate(u32 seed, u32 rounds, u32 flip, Answer *answers) {
	__shared__ u64 shared[threads];
	u32 thread = threadIdx.x;
	u64 sum = mix(((u64)seed << 32) + thread + 1);
	if (blockIdx.x == 0 && thread == 7) sum ^= flip;
#pragma unroll 1
	for (u32 i = 0; i < rounds; i++) {
		sum = round(sum);
		__syncthreads();
		shared[thread] = sum;
		__syncthreads();
		sum = mix(sum) + shared[sum % threads];
	}
	if (thread > 0) return;
#pragma unroll 1
	for (u32 i = 0; i < threads; i++) sum = mix(sum + shared[i]);
	u32 multiprocessor;
	asm("mov.u32 %0, %%smid;" : "=r"(multiprocessor));
	answers[blockIdx.x] = {multiprocessor, sum};
}

#define KERNEL(name, round) \
	extern "C" __global__ void __launch_bounds__(threads) name(u32 seed, u32 rounds, u32 flip, Answer *answers) { calculate<round>(seed, rounds, flip, answers); }
KERNEL(integer, integerRound)
KERNEL(fp32, floatRound<float>)
KERNEL(fp64, floatRound<double>)
KERNEL(tensor, tensorRound)
