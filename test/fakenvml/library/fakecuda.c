/*
 * A fake libcuda.so.1 for the GPUs of fakenvml.c, with the same scenario file. Return codes, hangs and crashes work as there, for example
 * "cuInit 3", "1.cuEventSynchronize 719" or "hang 1.cuLaunchKernel". It has these further keys:
 *
 *   1.cuda.wrong memory        corrupts one thing: copy, memory, peer, or one multiprocessor's integer, fp32, fp64 or tensor results
 *   1.cuda.different tensor    all multiprocessors agree on a result that other GPUs do not have
 *   1.cuda.wrong.peer 2        corrupts only the copies to and from device 2
 *   1.cuda.slow 30             kernels are 30% slower
 *   1.cuda.hidden 1            CUDA does not see the device
 *   1.cuda.lonely 1            the device cannot reach its peers
 *   1.cuda.integrated 1        its memory is the host's
 *   1.cuda.capability 70       its compute capability
 *   1.cuda.causes LINE         the device's load adds a line to the scenario
 *   cuda.cgroup /path          cuInit copies /proc/self/cgroup there
 *   cuda.log /path             each call of cuInit and cuDevicePrimaryCtxRetain appends a line there
 *   cuda.needs /dev/nvidia-uvm cuInit returns 999 without that file
 *
 * Events measure simulated time, so speeds do not depend on the host's load.
 */
#include "fakenvml.c"

typedef unsigned u32;
typedef unsigned long long u64;
enum { MULTIPROCESSORS = 4, THREADS = 256, FREE_MEMORY = 1 << 20, OUT_OF_MEMORY = 2, NO_DEVICE = 100, ILLEGAL_ADDRESS = 700, NOT_ENABLED = 705, UNKNOWN = 999 };

static device *visible[MAX_DEVICES], *current;
static int sticky_error, count_visible, peer_access[MAX_DEVICES][MAX_DEVICES];
static double milliseconds;

static int is(const device *d, const char *key, const char *value) { return of(d, key) && !strcmp(of(d, key), value); }
static int number(const device *d, const char *key, int otherwise) { return of(d, key) ? atoi(of(d, key)) : otherwise; }

static void append(const char *path, const char *line) {
	FILE *f = path && line ? fopen(path, "a") : NULL;
	if (f) fprintf(f, "%s\n", line), fclose(f);
}

static void record(const char *call) { append(find("cuda.log"), call); }

static void record_cgroup(void) {
	char text[4096] = "";
	int file = open("/proc/self/cgroup", O_RDONLY);
	if (read(file, text, sizeof text - 1) > 0) append(find("cuda.cgroup"), text);
	close(file);
}

int cuInit(unsigned flags) {
	const char *selected = getenv("CUDA_VISIBLE_DEVICES");
	char uuid[96];
	nvmlInit_v2();
	record(__func__);
	record_cgroup();
	ENTER(NULL);
	if (find("cuda.needs") && access(find("cuda.needs"), F_OK)) return UNKNOWN;
	for (int i = 0; i < atoi(find("count")); i++) {
		nvmlDeviceGetUUID(&devices[i], uuid, sizeof uuid);
		if (!of(&devices[i], "cuda.hidden") && (!selected || strstr(selected, uuid))) visible[count_visible++] = &devices[i];
	}
	return count_visible ? SUCCESS : NO_DEVICE;
}

int cuDeviceGetCount(int *count) { return *count = count_visible, SUCCESS; }
int cuDeviceGet(int *ordinal, int index) { return *ordinal = index, index < count_visible ? SUCCESS : 101; }

int cuDeviceGetUuid(unsigned char *bytes, int ordinal) {
	char uuid[96], *at = uuid + strlen("GPU");
	nvmlDeviceGetUUID(visible[ordinal], uuid, sizeof uuid);
	for (int i = 0; i < 16; i++, at += 2) sscanf(at += *at == '-', "%2hhx", &bytes[i]);
	return SUCCESS;
}

int cuDeviceGetAttribute(int *value, int attribute, int ordinal) {
	int capability = number(visible[ordinal], "cuda.capability", 90);
	switch (attribute) {
	case 13: return *value = 1980000, SUCCESS;
	case 16: return *value = MULTIPROCESSORS, SUCCESS;
	case 18: return *value = number(visible[ordinal], "cuda.integrated", 0), SUCCESS;
	case 36: return *value = 2619000, SUCCESS;
	case 37: return *value = 5120, SUCCESS;
	case 75: return *value = capability / 10, SUCCESS;
	case 76: return *value = capability % 10, SUCCESS;
	}
	return 1;
}

int cuDevicePrimaryCtxRetain(device **context, int ordinal) {
	record(__func__);
	ENTER(visible[ordinal]);
	return *context = visible[ordinal], SUCCESS;
}

int cuCtxSetCurrent(device *context) { return current = context, SUCCESS; }

int cuModuleLoadData(void **module, const char *ptx) {
	ENTER(current);
	append(scenario_path(), of(current, "cuda.causes"));
	return strstr(ptx, ".target sm_75") ? SUCCESS : 218;
}

int cuModuleGetFunction(char **function, void *module, const char *name) { return *function = strdup(name), SUCCESS; }

int cuEventCreate(double **event, unsigned flags) { return *event = malloc(sizeof(double)), SUCCESS; }
int cuEventRecord(double *event, void *stream) { return *event = milliseconds, SUCCESS; }
int cuEventElapsedTime(float *elapsed, double *start, double *stop) { return *elapsed = *stop - *start, SUCCESS; }

int cuEventSynchronize(double *event) {
	ENTER(current);
	return usleep(1000), SUCCESS;
}

int cuCtxSynchronize(void) { return usleep(1000), sticky_error; }

int cuMemGetInfo_v2(u64 *free, u64 *total) { return *free = *total = FREE_MEMORY, SUCCESS; }

int cuMemAlloc_v2(void **address, u64 size) {
	ENTER(current);
	return (*address = calloc(size, 1)) ? SUCCESS : OUT_OF_MEMORY;
}

int cuMemFree_v2(void *address) { return free(address), SUCCESS; }
int cuMemHostAlloc(void **address, u64 size, unsigned flags) { return *address = malloc(size), SUCCESS; }
int cuMemcpyDtoH_v2(void *to, void *from, u64 size) { return memcpy(to, from, size), SUCCESS; }

/* The large copies only pass on a reference to the host's data, to save time. */
typedef struct {
	const char *data;
	int corrupt;
} reference;

int cuMemsetD8_v2(void *address, unsigned char value, u64 size) {
	return memset(address, value, size > FREE_MEMORY ? sizeof(reference) : size), SUCCESS;
}

int cuMemcpyHtoDAsync_v2(reference *to, const char *from, u64 size, void *stream) {
	ENTER(current);
	milliseconds += size / 50e6;
	return *to = (reference){from, is(current, "cuda.wrong", "copy")}, SUCCESS;
}

int cuMemcpyDtoHAsync_v2(char *to, reference *from, u64 size, void *stream) {
	milliseconds += size / 40e6;
	if (from->data) memcpy(to, from->data, size);
	return to[size / 3] ^= from->corrupt, SUCCESS;
}

int cuDeviceCanAccessPeer(int *can, int a, int b) { return *can = !of(visible[a], "cuda.lonely") && !of(visible[b], "cuda.lonely"), SUCCESS; }
int cuCtxDisablePeerAccess(device *peer) { return peer_access[current->index][peer->index] = 0, SUCCESS; }

int cuCtxEnablePeerAccess(device *peer, unsigned flags) {
	ENTER(current);
	return peer_access[current->index][peer->index] = 1, SUCCESS;
}

static int corrupts(device *d, device *peer) { return is(d, "cuda.wrong", "peer") || number(d, "cuda.wrong.peer", -1) == peer->index; }

int cuMemcpyPeerAsync(reference *to, device *receiver, reference *from, device *sender, u64 size, void *stream) {
	ENTER(sender);
	ENTER(receiver);
	if (!peer_access[sender->index][receiver->index] || !peer_access[receiver->index][sender->index]) return NOT_ENABLED;
	milliseconds += size / 350e6;
	return *to = (reference){from->data, corrupts(sender, receiver) || corrupts(receiver, sender)}, SUCCESS;
}

static void sweep(u64 *memory, u64 words, u32 pass, u64 *wrong) {
	for (u64 i = 0; i < words; i++) {
		*wrong += pass > 0 && memory[i] != i + pass - 1;
		memory[i] = i + pass;
	}
	memory[words / 2] ^= is(current, "cuda.wrong", "memory");
}

static u64 mix(u64 x) { return x *= 0x9e3779b97f4a7c15ULL, x ^ x >> 29; }

/* This is one block of the kernel integer, which the host checks. */
static u64 integer(u32 seed, u32 rounds) {
	u64 sum[THREADS], shared[THREADS];
	for (int t = 0; t < THREADS; t++) sum[t] = mix(((u64)seed << 32) + t + 1);
	while (rounds--) {
		for (int t = 0; t < THREADS; t++) {
			shared[t] = sum[t];
			for (int chain = 0; chain < 8; chain++) {
				u32 x = mix(sum[t] + chain);
				for (int step = 0; step < 256; step++) x = x * ((u32)sum[t] | 1) + (u32)(sum[t] >> 32);
				shared[t] = mix(shared[t] + x);
			}
		}
		for (int t = 0; t < THREADS; t++) sum[t] = mix(shared[t]) + shared[shared[t] % THREADS];
	}
	for (int t = 0; t < THREADS; t++) sum[0] = mix(sum[0] + shared[t]);
	return sum[0];
}

static void calculate(const char *kernel, u32 blocks, u32 seed, u32 rounds, u32 flip, u64 *answers) {
	u64 checksum = !strcmp(kernel, "integer") && rounds <= 4 ? integer(seed, rounds) : mix(seed + rounds + kernel[2]);
	for (u64 block = 0; block < blocks; block++) {
		int is_wrong = (block == 0 && flip) || (block % MULTIPROCESSORS == 2 && is(current, "cuda.wrong", kernel));
		answers[2 * block] = block % MULTIPROCESSORS;
		answers[2 * block + 1] = checksum + is_wrong + 2 * is(current, "cuda.different", kernel);
	}
}

int cuLaunchKernel(const char *kernel, u32 blocks, u32 y, u32 z, u32 threads, u32 threads_y, u32 threads_z, u32 shared, void *stream, void **p, void **extra) {
	double speed = 1 - number(current, "cuda.slow", 0) / 100.0;
	ENTER(current);
	if (!strcmp(kernel, "illegal")) {
		sticky_error = ILLEGAL_ADDRESS;
	} else if (strcmp(kernel, "sweep")) {
		calculate(kernel, blocks, *(u32 *)p[0], *(u32 *)p[1], *(u32 *)p[2], *(u64 **)p[3]);
		milliseconds += (double)blocks * threads * *(u32 *)p[1] * 4096 / 50e9 / speed;
	} else {
		sweep(*(u64 **)p[0], blocks * 2048ULL, *(u32 *)p[1], *(u64 **)p[2]);
		milliseconds += 2.0 * blocks * 16384 / 3e9 / speed;
	}
	return SUCCESS;
}
