package v1alpha1

// HostHardware identifies a host and its parts. A value that is unknown, or is a placeholder of the firmware, is absent.
type HostHardware struct {
	// system identifies the server or the virtual machine.
	// +optional
	System HostSystem `json:"system,omitzero"`
	// location is the place of the host in an NVLink rack.
	// +optional
	Location HostLocation `json:"location,omitzero"`
	// gpus lists the NVIDIA and AMD Instinct GPUs.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +optional
	GPUs []DeviceGroup `json:"gpus,omitempty"`
	// gpuDriver is the version of the GPUs' kernel driver.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	GPUDriver string `json:"gpuDriver,omitempty"`
	// rdmaCards lists the PCI functions of the RDMA cards, without the virtual functions that this host has created. The
	// functions of one card have the same serial.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +optional
	RDMACards []DeviceGroup `json:"rdmaCards,omitempty"`
	// disks lists the disks under the root filesystem, and under the directories of the kubelet and the container runtime.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +optional
	Disks []DeviceGroup `json:"disks,omitempty"`
	// omitted is the number of devices that are left out to meet the size limit. `nodeagent status` lists them.
	// +optional
	Omitted int32 `json:"omitted,omitempty"`
}

// HostSystem identifies a host by the DMI data of its firmware.
type HostSystem struct {
	// vendor is the manufacturer.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Vendor string `json:"vendor,omitempty"`
	// model is the product name. In a cloud, it is often the instance type.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Model string `json:"model,omitempty"`
	// serial is the serial number of the product.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Serial string `json:"serial,omitempty"`
	// biosVersion is the version of the system firmware.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	BIOSVersion string `json:"biosVersion,omitempty"`
}

// HostLocation is the place of a host in an NVLink rack, as its GPUs last reported it.
type HostLocation struct {
	// clique is the NVLink domain, as CLUSTER_UUID.CLIQUE_ID like the label nvidia.com/gpu.clique.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Clique string `json:"clique,omitempty"`
	// chassis is the serial number of the chassis, which can hold several cliques.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Chassis string `json:"chassis,omitempty"`
	// tray is the index among the compute trays of the chassis. It can be 0.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Tray string `json:"tray,omitempty"`
	// slot is the number of the slot in the chassis. It also counts the switch trays.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Slot string `json:"slot,omitempty"`
}

// DeviceGroup lists the devices that have the same model, part number and firmware.
type DeviceGroup struct {
	// model is the product name, or else the board ID, or else the PCI vendor and device IDs.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Model string `json:"model,omitempty"`
	// partNumber is the manufacturer's part number of an RDMA card or an AMD GPU.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	PartNumber string `json:"partNumber,omitempty"`
	// firmware is the firmware version. For a GPU, it is that of the VBIOS.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Firmware string `json:"firmware,omitempty"`
	// devices are sorted by address.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	Devices []HostDevice `json:"devices"`
}

// HostDevice is a GPU, a disk, or one PCI function of an RDMA card.
type HostDevice struct {
	// address is the PCI address or the SCSI address, as in the subjects of checks. Another device may have taken the address and
	// the name of a missing one.
	// +kubebuilder:validation:MaxLength=64
	Address string `json:"address"`
	// name is the name of the RDMA device or the disk, such as mlx5_3 or nvme0n1.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Name string `json:"name,omitempty"`
	// slot has the firmware's name of the PCI slot, and a GPU's position on its baseboard: "31", "28 (module 2)" or "module 4".
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Slot string `json:"slot,omitempty"`
	// serial is the serial number of the board.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Serial string `json:"serial,omitempty"`
	// uuid is the UUID of an NVIDIA GPU, the unique ID of an AMD GPU, or the node GUID of an RDMA device. To meet the size
	// limit, a Host first leaves out the GUIDs of cards that have a serial.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	UUID string `json:"uuid,omitempty"`
	// state is set if the other fields are the last known ones. Missing means that the device has left the PCI bus or does not
	// respond on it. Unreadable means that a device is at the address but reports no identity, for example without its driver.
	// +optional
	State DeviceState `json:"state,omitempty"`
}

// DeviceState is the reason why the identity of a device is not current.
// +kubebuilder:validation:Enum=Missing;Unreadable
type DeviceState string

// Values of HostDevice.State.
const (
	DeviceMissing    DeviceState = "Missing"
	DeviceUnreadable DeviceState = "Unreadable"
)

// DevicesIn returns pointers to the devices in lists of groups.
func DevicesIn(lists ...[]DeviceGroup) (devices []*HostDevice) {
	for _, groups := range lists {
		for _, g := range groups {
			for i := range g.Devices {
				devices = append(devices, &g.Devices[i])
			}
		}
	}
	return devices
}
