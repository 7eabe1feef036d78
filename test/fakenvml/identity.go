package fakenvml

import (
	"encoding/binary"
	"fmt"
)

// Card is one PCI function of an RDMA card.
type Card struct{ Address, Name, Description, PartNumber, Serial, GUID string }

// ConnectX returns the nth of a series of cards. n must be below 32.
func ConnectX(n int) Card {
	return Card{
		Address: fmt.Sprintf("0000:%02x:00.0", 0x70+n), Name: fmt.Sprintf("mlx5_%d", n),
		Description: "NVIDIA ConnectX-7 HHHL Adapter card, 400GbE / NDR IB (default mode), Single-port OSFP, PCIe 5.0 x16    ",
		PartNumber:  "MCX75310AAS-NEAT", Serial: fmt.Sprintf("MT2319XZ04%02d", n), GUID: fmt.Sprintf("a088:c203:00e7:5b%02x", n),
	}
}

// VPD returns the card's Vital Product Data.
func (c Card) VPD() string {
	resource := func(tag byte, content string) string {
		return string(binary.LittleEndian.AppendUint16([]byte{tag}, uint16(len(content)))) + content
	}
	field := func(keyword, value string) string { return keyword + string([]byte{byte(len(value))}) + value }
	return resource(0x82, c.Description) +
		resource(0x90, field("PN", c.PartNumber+"    ")+field("EC", "A7")+field("SN", c.Serial+"   ")+field("RV", "\x9c\x00")) + "\x78"
}

// AddCard adds a card and its RDMA device, without ports.
func (h *Host) AddCard(c Card) {
	h.t.Helper()
	h.AddPCI(c.Address, "0x15b3", "0x020700", "mlx5_core")
	h.Write("/sys/bus/pci/devices/"+c.Address+"/device", "0x1021\n")
	h.Write("/sys/bus/pci/devices/"+c.Address+"/vpd", c.VPD())
	h.mkdir("/sys/bus/pci/devices/" + c.Address + "/infiniband/" + c.Name)
	device := "/sys/class/infiniband/" + c.Name
	h.Link(device+"/device", "../../../devices/pci0000:00/"+c.Address)
	h.Write(device+"/node_guid", c.GUID+"\n")
	h.Write(device+"/fw_ver", "28.39.1002\n")
	h.Write(device+"/board_id", "MT_0000000838\n")
}

// RemoveCard removes a card and its RDMA device.
func (h *Host) RemoveCard(c Card) {
	h.t.Helper()
	h.Remove("/sys/class/infiniband/" + c.Name)
	h.RemovePCI(c.Address)
}

// SetSystem sets the DMI data of a server.
func (h *Host) SetSystem(model, serial string) {
	h.t.Helper()
	for file, value := range map[string]string{"sys_vendor": "Dell Inc.", "product_name": model, "product_serial": serial, "bios_version": "2.2.7"} {
		h.Write("/sys/class/dmi/id/"+file, value+"\n")
	}
}
