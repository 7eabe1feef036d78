/*
 * A fake libnvidia-ml.so.1 that reads its responses from the file "scenario" in the same directory. The file is reloaded
 * at initialization and whenever devices are counted. Each line is a key and a value:
 *
 *   count 8                              number of devices; the default address of device I is 0000:(0x10+I):00.0
 *   3.pci 0000:61:00.0                   a property of device 3; see the functions for the keys
 *   nvmlInit_v2 18                       return code of a function, for every device
 *   3.nvmlDeviceGetRemappedRows 15       return code of a function for device 3
 *   3.* 15                               return code of every function for device 3
 *   3.field.230 1                        a field value; 3.field.161.5 is for link 5. Missing fields return NOT_SUPPORTED
 *   hang 3.nvmlDeviceGetRemappedRows     the call never returns; with the key crash, it crashes the process
 *   stuck /mnt/file                      a hanging call writes to this file, which should be on a frozen file system
 *   xid 3 94                             appending this line sends Xid 94 of device 3 to the event sets that exist
 *
 * DRIVER is the driver branch whose symbols the library exports, e.g. 550.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef DRIVER
#define DRIVER 550
#endif

enum { SUCCESS = 0, INVALID_ARGUMENT = 2, NOT_SUPPORTED = 3, NOT_FOUND = 6, INSUFFICIENT_SIZE = 7, TIMEOUT = 10, VERSION_MISMATCH = 25 };
enum { MAX_LINES = 2048, MAX_DEVICES = 32, MAX_PARTS = 7 };
enum { RECOVERY_EVENTS = 215 }; /* a field */

typedef struct device {
	int index, part; /* part is -1 for the GPU itself */
} device;

static struct {
	char key[96], value[96];
} lines[MAX_LINES];
static int count_lines;
static device devices[MAX_DEVICES], parts[MAX_DEVICES][MAX_PARTS];

static const char *scenario_path(void) {
	static __thread char path[PATH_MAX];
	Dl_info self;
	char *slash;
	if (!dladdr((void *)scenario_path, &self)) abort();
	snprintf(path, sizeof path, "%s", self.dli_fname);
	slash = strrchr(path, '/');
	snprintf(slash ? slash + 1 : path, 16, "scenario");
	return path;
}

static FILE *open_scenario(void) {
	FILE *f = fopen(scenario_path(), "r");
	if (!f) abort();
	return f;
}

static void read_scenario(void) {
	FILE *f = open_scenario();
	int n = 0;
	while (n < MAX_LINES && fscanf(f, "%95s %95[^\n]", lines[n].key, lines[n].value) == 2) n++;
	count_lines = n; /* set last, because the device plugin reads the lines from other threads */
	fclose(f);
}

/* If a key is repeated, the last line wins. */
static const char *find(const char *key) {
	for (int i = count_lines - 1; i >= 0; i--)
		if (!strcmp(lines[i].key, key)) return lines[i].value;
	return NULL;
}

static const char *of(const device *d, const char *key) {
	char full[96];
	snprintf(full, sizeof full, "%d.%s", d->index, key);
	return find(full);
}

static int has(const char *key, const char *name, const char *full) {
	for (int i = 0; i < count_lines; i++)
		if (!strcmp(lines[i].key, key) && (!strcmp(lines[i].value, name) || !strcmp(lines[i].value, full))) return 1;
	return 0;
}

static void never_return(void) {
	const char *path = find("stuck");
	if (path) {
		int fd = open(path, O_WRONLY | O_CREAT, 0600);
		if (fd < 0 || write(fd, "x", 1) != 1) abort();
		close(fd);
	}
	for (;;) pause();
}

/* Applies the scenario's hangs, crashes and return codes at the start of a call. */
static int enter(const char *name, const device *d) {
	char full[96];
	const char *value;
	if (d) snprintf(full, sizeof full, "%d.%s", d->index, name);
	else snprintf(full, sizeof full, "%s", name);
	if (has("hang", name, full)) never_return();
	if (has("crash", name, full)) *(volatile int *)0 = 1;
	if (d && (value = of(d, "*"))) return atoi(value);
	if ((value = find(full)) || (value = find(name))) return atoi(value);
	return SUCCESS;
}

#define ENTER(d)                              \
	do {                                      \
		int code = enter(__func__, (d));      \
		if (code != SUCCESS) return code;     \
	} while (0)

/* Reads a numeric device property, or returns NOT_SUPPORTED if the scenario does not set it. */
#define NUMBER(d, key, into)                              \
	do {                                                  \
		const char *value = of((d), (key));               \
		if (!value) return NOT_SUPPORTED;                 \
		*(into) = strtoll(value, NULL, 0);                \
	} while (0)

static int text(const char *value, char *into, unsigned length) {
	if (strlen(value) >= length) return INSUFFICIENT_SIZE;
	strcpy(into, value);
	return SUCCESS;
}

int nvmlInit_v2(void) {
	read_scenario();
	for (int i = 0; i < MAX_DEVICES; i++) {
		devices[i] = (device){i, -1};
		for (int j = 0; j < MAX_PARTS; j++) parts[i][j] = (device){i, j};
	}
	ENTER(NULL);
	return SUCCESS;
}

int nvmlShutdown(void) { return SUCCESS; }

const char *nvmlErrorString(int code) { return code == SUCCESS ? "The operation was successful" : "An error of the fake library"; }

int nvmlSystemGetDriverVersion(char *version, unsigned length) {
	ENTER(NULL);
	return text(find("driver") ? find("driver") : "550.54.15", version, length);
}

int nvmlSystemGetNVMLVersion(char *version, unsigned length) {
	ENTER(NULL);
	return text("12.550.54.15", version, length);
}

int nvmlDeviceGetCount_v2(unsigned *count) {
	read_scenario();
	ENTER(NULL);
	*count = find("count") ? atoi(find("count")) : 0;
	return SUCCESS;
}

int nvmlDeviceGetHandleByIndex_v2(unsigned index, device **d) {
	if (index >= MAX_DEVICES) return INVALID_ARGUMENT;
	ENTER(&devices[index]);
	*d = &devices[index];
	return SUCCESS;
}

typedef struct {
	char legacy[16];
	unsigned domain, bus, device, id, subsystem;
	char address[32];
} pci;

int nvmlDeviceGetPciInfo_v3(device *d, pci *p) {
	ENTER(d);
	memset(p, 0, sizeof *p);
	p->bus = 0x10 + d->index;
	p->id = 0x233010de;
	if (of(d, "pci") && sscanf(of(d, "pci"), "%x:%x:%x.", &p->domain, &p->bus, &p->device) != 3) abort();
	snprintf(p->address, sizeof p->address, "%08X:%02X:%02X.0", p->domain, p->bus, p->device);
	return SUCCESS;
}

int nvmlDeviceGetEnforcedPowerLimit(device *d, unsigned *milliwatts) {
	ENTER(d);
	NUMBER(d, "power.limit", milliwatts);
	return SUCCESS;
}

int nvmlDeviceGetPowerUsage(device *d, unsigned *milliwatts) {
	ENTER(d);
	NUMBER(d, "power", milliwatts);
	return SUCCESS;
}

int nvmlDeviceGetUUID(device *d, char *uuid, unsigned length) {
	char made[64];
	ENTER(d);
	if (d->part >= 0) {
		snprintf(made, sizeof made, "MIG-00000000-0000-0000-%04d-%012d", d->part, d->index);
		return text(made, uuid, length);
	}
	snprintf(made, sizeof made, "GPU-00000000-0000-0000-0000-%012d", d->index);
	return text(of(d, "uuid") ? of(d, "uuid") : made, uuid, length);
}

/* part.J is the profile of MIG device J. */
int nvmlDeviceGetName(device *d, char *name, unsigned length) {
	char key[16], made[96];
	ENTER(d);
	if (d->part < 0) return text("NVIDIA H100 80GB HBM3", name, length);
	snprintf(key, sizeof key, "part.%d", d->part);
	snprintf(made, sizeof made, "NVIDIA H100 80GB HBM3 MIG %s", of(d, key));
	return text(made, name, length);
}

int nvmlDeviceGetSerial(device *d, char *serial, unsigned length) {
	char made[32];
	ENTER(d);
	snprintf(made, sizeof made, "16549230%05d", d->index);
	return text(of(d, "serial") ? of(d, "serial") : made, serial, length);
}

#if DRIVER >= 535
/* module is the position on the baseboard. */
int nvmlDeviceGetModuleId(device *d, unsigned *id) {
	ENTER(d);
	NUMBER(d, "module", id);
	return SUCCESS;
}
#endif

int nvmlDeviceGetVbiosVersion(device *d, char *version, unsigned length) {
	ENTER(d);
	return text(of(d, "vbios") ? of(d, "vbios") : "96.00.74.00.0D", version, length);
}

int nvmlDeviceGetPersistenceMode(device *d, unsigned *mode) {
	ENTER(d);
	*mode = of(d, "persistence") ? atoi(of(d, "persistence")) : 1;
	return SUCCESS;
}

int nvmlDeviceGetEccMode(device *d, unsigned *current, unsigned *pending) {
	ENTER(d);
	NUMBER(d, "ecc", current);
	*pending = of(d, "ecc.pending") ? atoi(of(d, "ecc.pending")) : *current;
	return SUCCESS;
}

/* ecc.volatile and ecc.aggregate count uncorrected errors. */
/* The corrected errors are the fields 3 and 5. */
int nvmlDeviceGetTotalEccErrors(device *d, unsigned type, unsigned since, unsigned long long *count) {
	ENTER(d);
	if (type == 0) NUMBER(d, since == 0 ? "field.3" : "field.5", count);
	else NUMBER(d, since == 0 ? "ecc.volatile" : "ecc.aggregate", count);
	return SUCCESS;
}

int nvmlDeviceGetRemappedRows(device *d, unsigned *correctable, unsigned *uncorrectable, unsigned *pending, unsigned *failed) {
	ENTER(d);
	NUMBER(d, "remap.correctable", correctable);
	NUMBER(d, "remap.uncorrectable", uncorrectable);
	NUMBER(d, "remap.pending", pending);
	NUMBER(d, "remap.failed", failed);
	return SUCCESS;
}

int nvmlDeviceGetRetiredPagesPendingStatus(device *d, unsigned *pending) {
	ENTER(d);
	NUMBER(d, "retired.pending", pending);
	return SUCCESS;
}

/* links is the number of links. link.L sets whether link L is active; the default is 1. */
int nvmlDeviceGetNvLinkState(device *d, unsigned link, unsigned *active) {
	unsigned links;
	char key[16];
	ENTER(d);
	NUMBER(d, "links", &links);
	if (link >= links) return INVALID_ARGUMENT;
	snprintf(key, sizeof key, "link.%u", link);
	*active = of(d, key) ? atoi(of(d, key)) : 1;
	return SUCCESS;
}

typedef struct {
	unsigned field, scope;
	long long timestamp, latency;
	unsigned type;
	int code;
	union {
		unsigned uint;
		int sint;
		unsigned long long ull;
	} value;
} field_value;

/* Like a GB200, it answers no call that asks for an ECC total together with the recoveries of links. */
int nvmlDeviceGetFieldValues(device *d, int count, field_value *values) {
	int ecc = 0, recoveries = 0;
	ENTER(d);
	for (int i = 0; i < count; i++) {
		ecc |= values[i].field >= 3 && values[i].field <= 6;
		recoveries |= values[i].field == RECOVERY_EVENTS;
	}
	if (ecc && recoveries) return NOT_SUPPORTED;
	for (int i = 0; i < count; i++) {
		field_value *v = &values[i];
		char key[32];
		const char *value;
		snprintf(key, sizeof key, v->scope ? "field.%u.%u" : "field.%u", v->field, v->scope);
		value = of(d, key);
		v->code = value ? SUCCESS : NOT_SUPPORTED;
		if (!value) continue;
		if (value[0] == '-') {
			v->type = 5;
			v->value.sint = atoi(value);
		} else if (v->field == 230 || v->field == 82) {
			v->type = 1;
			v->value.uint = atoi(value);
		} else {
			v->type = 3;
			v->value.ull = strtoull(value, NULL, 0);
		}
	}
	return SUCCESS;
}

int nvmlDeviceGetTemperature(device *d, unsigned sensor, unsigned *degrees) {
	ENTER(d);
	if (sensor != 0) return INVALID_ARGUMENT;
	NUMBER(d, "temperature", degrees);
	return SUCCESS;
}

/* threshold.0 is shutdown, threshold.1 is slowdown, and threshold.2 is the memory limit. */
int nvmlDeviceGetTemperatureThreshold(device *d, unsigned kind, unsigned *degrees) {
	char key[16];
	ENTER(d);
	snprintf(key, sizeof key, "threshold.%u", kind);
	NUMBER(d, key, degrees);
	return SUCCESS;
}

int nvmlDeviceGetMigMode(device *d, unsigned *current, unsigned *pending) {
	ENTER(d);
	NUMBER(d, "mig", current);
	*pending = of(d, "mig.pending") ? atoi(of(d, "mig.pending")) : *current;
	return SUCCESS;
}

int nvmlDeviceGetMaxMigDeviceCount(device *d, unsigned *count) {
	ENTER(d);
	*count = MAX_PARTS;
	return SUCCESS;
}

int nvmlDeviceGetMigDeviceHandleByIndex(device *d, unsigned index, device **part) {
	char key[16];
	ENTER(d);
	snprintf(key, sizeof key, "part.%u", index);
	if (index >= MAX_PARTS || !of(d, key)) return NOT_FOUND;
	*part = &parts[d->index][index];
	return SUCCESS;
}

/* processes is a space-separated list of PIDs. */
static int processes(device *d, unsigned *count, void *infos, size_t size) {
	const char *list = of(d, "processes");
	unsigned room = *count, n = 0;
	int pid, length;
	while (list && sscanf(list, "%d%n", &pid, &length) == 1) {
		if (n < room) {
			memset((char *)infos + n * size, 0, size);
			*(unsigned *)((char *)infos + n * size) = pid;
		}
		n++;
		list += length;
	}
	*count = n;
	return n > room ? INSUFFICIENT_SIZE : SUCCESS;
}

/* reasons is the bit mask of clock throttle reasons. */
static int reasons(device *d, unsigned long long *bits) {
	*bits = of(d, "reasons") ? strtoull(of(d, "reasons"), NULL, 0) : 1;
	return SUCCESS;
}

int nvmlDeviceGetCurrentClocksThrottleReasons(device *d, unsigned long long *bits) {
	ENTER(d);
	return reasons(d, bits);
}

int nvmlDeviceGetComputeRunningProcesses(device *d, unsigned *count, void *infos) {
	ENTER(d);
	return processes(d, count, infos, 16);
}

#if DRIVER >= 510
int nvmlDeviceGetComputeRunningProcesses_v3(device *d, unsigned *count, void *infos) {
	ENTER(d);
	return processes(d, count, infos, 24);
}
#endif

#if DRIVER >= 535
int nvmlDeviceGetCurrentClocksEventReasons(device *d, unsigned long long *bits) {
	ENTER(d);
	return reasons(d, bits);
}
#endif

#if DRIVER >= 535
typedef struct {
	unsigned char cluster[16];
	int status;
	unsigned clique;
	unsigned char state;
} old_fabric;

int nvmlDeviceGetGpuFabricInfo(device *d, old_fabric *f) {
	ENTER(d);
	NUMBER(d, "fabric", &f->state);
	f->status = of(d, "fabric.status") ? atoi(of(d, "fabric.status")) : 0;
	return SUCCESS;
}
#endif

#if DRIVER >= 550
typedef struct {
	unsigned version;
	unsigned long long counters[11];
	unsigned exceeded;
} sram_status;

int nvmlDeviceGetSramEccErrorStatus(device *d, sram_status *s) {
	ENTER(d);
	if (s->version != (sizeof *s | 1u << 24)) return VERSION_MISMATCH;
	NUMBER(d, "sram.exceeded", &s->exceeded);
	return SUCCESS;
}

#if DRIVER >= 570 /* stands for all later branches */
typedef struct {
	unsigned version, channel, tpc;
} repair_status;

int nvmlDeviceGetRepairStatus(device *d, repair_status *s) {
	ENTER(d);
	if (s->version != (sizeof *s | 1u << 24)) return VERSION_MISMATCH;
	NUMBER(d, "repair.channel", &s->channel);
	NUMBER(d, "repair.tpc", &s->tpc);
	return SUCCESS;
}

int nvmlDeviceGetUnrepairableMemoryFlag_v1(device *d, unsigned *unrepairable) {
	ENTER(d);
	NUMBER(d, "unrepairable", unrepairable);
	return SUCCESS;
}
#endif

typedef struct {
	unsigned version;
	unsigned char cluster[16];
	int status;
	unsigned clique;
	unsigned char state;
	unsigned health;
} fabric;

/* fabric is the state, fabric.status is the result code, and fabric.health is the health mask. fabric.cluster is a UUID. */
int nvmlDeviceGetGpuFabricInfoV(device *d, fabric *f) {
	ENTER(d);
	if (f->version != (sizeof *f | 2u << 24)) return VERSION_MISMATCH;
	NUMBER(d, "fabric", &f->state);
	f->status = of(d, "fabric.status") ? atoi(of(d, "fabric.status")) : 0;
	f->health = of(d, "fabric.health") ? strtoul(of(d, "fabric.health"), NULL, 0) : 0;
	f->clique = of(d, "fabric.clique") ? atoi(of(d, "fabric.clique")) : 0;
	const char *uuid = of(d, "fabric.cluster");
	for (int i = 0; uuid && i < 16; i++, uuid += 2) {
		if (*uuid == '-') uuid++;
		if (sscanf(uuid, "%2hhx", &f->cluster[i]) != 1) abort();
	}
	return SUCCESS;
}
#endif

#if DRIVER >= 565
typedef struct {
	unsigned version;
	char guid[16], chassis[16];
	unsigned char slot, tray, host, peer, module;
} platform_info;

/* Versions 1 and 2 have the same layout. */
int nvmlDeviceGetPlatformInfo(device *d, platform_info *p) {
	ENTER(d);
	if (p->version != (sizeof *p | 1u << 24) && p->version != (sizeof *p | 2u << 24)) return VERSION_MISMATCH;
	NUMBER(d, "platform.slot", &p->slot);
	NUMBER(d, "platform.tray", &p->tray);
	return text(of(d, "platform.chassis") ? of(d, "platform.chassis") : "", p->chassis, sizeof p->chassis);
}

typedef struct {
	unsigned version;
	int margin;
} margin_temperature;

int nvmlDeviceGetMarginTemperature(device *d, margin_temperature *m) {
	ENTER(d);
	if (m->version != (sizeof *m | 1u << 24)) return VERSION_MISMATCH;
	NUMBER(d, "margin", &m->margin);
	return SUCCESS;
}
#endif

/* Only NVIDIA's DRA driver calls the functions of this section. */

int nvmlInitWithFlags(unsigned flags) { return nvmlInit_v2(); }

int nvmlSystemGetCudaDriverVersion(int *version) {
	ENTER(NULL);
	*version = 12040;
	return SUCCESS;
}

int nvmlDeviceGetIndex(device *d, unsigned *index) {
	ENTER(d);
	*index = d->index;
	return SUCCESS;
}

int nvmlDeviceGetArchitecture(device *d, unsigned *architecture) {
	ENTER(d);
	*architecture = 9; /* NVML_DEVICE_ARCH_HOPPER */
	return SUCCESS;
}

int nvmlDeviceGetBrand(device *d, unsigned *brand) {
	ENTER(d);
	*brand = 14; /* NVML_BRAND_NVIDIA */
	return SUCCESS;
}

int nvmlDeviceIsMigDeviceHandle(device *d, unsigned *is_part) {
	ENTER(d);
	*is_part = d->part >= 0;
	return SUCCESS;
}

int nvmlDeviceGetGpuInstanceProfileInfo(device *d, unsigned profile, void *info) {
	ENTER(d);
	return NOT_SUPPORTED;
}

/* NVIDIA's device plugin calls the remaining functions, and its DRA driver some of them. */

int nvmlInit(void) { return nvmlInit_v2(); }

int nvmlDeviceGetMinorNumber(device *d, unsigned *minor) {
	ENTER(d);
	*minor = d->index;
	return SUCCESS;
}

int nvmlDeviceGetCudaComputeCapability(device *d, int *major, int *minor) {
	ENTER(d);
	*major = 9;
	*minor = 0;
	return SUCCESS;
}

typedef struct {
	unsigned long long total, free, used;
} memory;

int nvmlDeviceGetMemoryInfo(device *d, memory *m) {
	ENTER(d);
	*m = (memory){80ull << 30, 80ull << 30, 0};
	return SUCCESS;
}

int nvmlDeviceGetHandleByUUID(const char *uuid, device **d) {
	char own[96];
	for (int i = 0; i < MAX_DEVICES; i++)
		if (nvmlDeviceGetUUID(&devices[i], own, sizeof own) == SUCCESS && !strcmp(own, uuid)) return nvmlDeviceGetHandleByIndex_v2(i, d);
	return NOT_FOUND;
}

int nvmlDeviceGetTopologyCommonAncestor(device *d, device *other, unsigned *level) {
	ENTER(d);
	*level = 50; /* NVML_TOPOLOGY_SYSTEM */
	return SUCCESS;
}

/* Every link ends at the same NVSwitch. */
int nvmlDeviceGetNvLinkRemotePciInfo_v2(device *d, unsigned link, pci *p) {
	ENTER(d);
	*p = (pci){.bus = 5, .address = "00000000:05:00.0"};
	return SUCCESS;
}

enum { XID_EVENT = 8, POLL_MILLISECONDS = 200 };

int nvmlDeviceGetSupportedEventTypes(device *d, unsigned long long *types) {
	ENTER(d);
	*types = XID_EVENT;
	return SUCCESS;
}

/* An event set is the open scenario, positioned after the last line that the set has seen. */
int nvmlEventSetCreate(FILE **set) {
	*set = open_scenario();
	fseek(*set, 0, SEEK_END);
	return SUCCESS;
}

int nvmlDeviceRegisterEvents(device *d, unsigned long long types, FILE *set) {
	ENTER(d);
	return SUCCESS;
}

typedef struct {
	device *device;
	unsigned long long type, data;
	unsigned gpu_instance, compute_instance;
} event;

int nvmlEventSetWait_v2(FILE *set, event *e, unsigned milliseconds) {
	char line[256];
	unsigned index, xid;
	for (unsigned waited = 0; waited < milliseconds; waited += POLL_MILLISECONDS) {
		clearerr(set);
		while (fgets(line, sizeof line, set)) {
			if (sscanf(line, "xid %u %u", &index, &xid) != 2) continue;
			*e = (event){&devices[index], XID_EVENT, xid, UINT_MAX, UINT_MAX};
			return SUCCESS;
		}
		usleep(POLL_MILLISECONDS * 1000);
	}
	return TIMEOUT;
}

int nvmlEventSetFree(FILE *set) {
	fclose(set);
	return SUCCESS;
}

typedef struct {
	int supported;
	unsigned count;
	struct {
		unsigned code, licensed;
		char info[128], product[128];
		unsigned enabled, expiry[4];
	} features[3];
} licences;

/* The property license is "licensed" or "unlicensed" for a virtual GPU. */
int nvmlDeviceGetGridLicensableFeatures_v4(device *d, licences *into) {
	ENTER(d);
	const char *state = of(d, "license");
	*into = (licences){state != NULL, state != NULL, {{.code = 1, .licensed = state && !strcmp(state, "licensed"), .enabled = state != NULL}}};
	return SUCCESS;
}
