package gpu_test

import (
	"path/filepath"
	"testing"

	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestRoCEInterfaceInAPod(t *testing.T) {
	restart := func(s *server) {
		s.restartAgent(filepath.Join(s.state, "baselines.json"), "one")
		s.reboot()
	}
	scenario := func(name string, test func(*server, *fakenvml.Port)) {
		onServer(t, name, func(s *server) {
			s.ports = s.AddFabric(true)
			restart(s)
			s.expect(healthy)
			s.Remove(s.ports[3].Interface)
			s.expect(healthy)
			test(s, s.ports[3])
			s.env.Baselines.Close()
		})
	}
	for name, flags := range map[string]string{"on": "0x1003", "off": "0x1002"} {
		scenario("the link is lost, and the interface returns turned "+name, func(s *server, p *fakenvml.Port) {
			p.Down()
			restart(s)
			s.expect(portLost, "mlx5_3/1")
			s.Write(p.Interface+"/flags", flags)
			restart(s)
			s.expect(portLost, "mlx5_3/1")
			p.Up()
			s.expect(healthy)
		})
	}
	scenario("it returns turned off, and the next pod leaves it off", func(s *server, p *fakenvml.Port) {
		p.Down()
		s.run()
		p.TurnOff()
		s.expect(portDown)
		s.Remove(p.Interface)
		s.expect(portDown)
	})
	scenario("runs coincide with moves", func(s *server, p *fakenvml.Port) {
		for range 5 {
			p.Down()
			s.run()
			p.Up()
			s.expect(healthy)
		}
	})
	scenario("the card drops its link for each move", func(s *server, p *fakenvml.Port) {
		p.Set("counters/link_downed", 4)
		s.expect(healthy)
		p.Set("counters/link_downed", 8)
		p.Up()
		s.expect(healthy)
	})
	scenario("the link is lost three times", func(s *server, p *fakenvml.Port) {
		for range 3 {
			p.Down()
			s.expect(portLost)
			p.Set("state", "4: ACTIVE")
			s.run()
		}
		s.expect(gpu.InfiniBandFlapping, "mlx5_3/1")
	})
	scenario("the cable causes errors", func(s *server, p *fakenvml.Port) {
		p.Set("counters/port_rcv_errors", 900)
		s.expect(gpu.InfiniBandPortErrors, "mlx5_3/1")
	})
}
