package sim_test

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/sim/group"
	"hopwire/internal/store/replicated/member"
)

func TestAMemberWithAnExpiredCertificateIsNoMasterWhileAnotherCanBe(t *testing.T) {
	for name, fault := range map[string]func(s *scene, master, valid *group.Machine){
		"stop":  func(_ *scene, master, _ *group.Machine) { master.Stop() },
		"crash": func(_ *scene, master, _ *group.Machine) { master.Crash() },
		"only it has the last writes": func(s *scene, master, valid *group.Machine) {
			master.Link(valid).Cut = true
			s.confirms(time.Second)
			master.Crash()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, group.Options{})
			expired := s.Machine("m3")
			expired.Weight = 1
			s.rests()
			master, slaves := s.roles()
			expired.Readiness.Expired = true
			s.w.Run(time.Second)
			masters := s.Stats().Masters
			fault(s, master, slaves[0])
			s.confirms(3 * time.Second)
			if n := s.Stats().Masters - masters; n != 1 || !slaves[0].IsServing() {
				t.Errorf("%s is the last of %d new masters, want only m2", s.Master().Machine().Address, n)
			}
		})
	}
}

func TestAMasterWhoseCertificateExpiresHandsOverOnlyToAMajorityThatCanServe(t *testing.T) {
	s := formed(t, group.Options{})
	for _, m := range s.Machines() {
		m.Readiness.Expired = true
	}
	s.w.Run(5 * time.Second)
	s.confirms(time.Second)
	master, slaves := s.roles()
	slaves[0].Readiness.Expired = false
	s.w.Run(5 * time.Second)
	if !master.IsServing() {
		t.Fatal("the master has given up connections that the majority needs")
	}
	slaves[1].Readiness.Expired = false
	s.expect("a hand-over", time.Second,
		func() bool { return slices.ContainsFunc(slaves, (*group.Machine).IsServing) })
}

func TestOnlyALastingDifferenceIsReportedAndItsMemberIsNotPreferred(t *testing.T) {
	s := newScene(t, group.Options{})
	missed := s.Machine("m2")
	missed.Weight = 1
	s.rests()
	master, _ := s.roles()
	for _, m := range s.Machines() {
		m.Readiness.Digests = map[string]string{"users": "new", "rights": "same"}
	}
	missed.Readiness.Digests = map[string]string{"users": "old", "rights": "same", "unknown": "x"}
	check := func(want ...string) {
		t.Helper()
		if got := infoOf(s.Master().Machine(), missed).Differs; !slices.Equal(got, want) {
			t.Errorf("differences = %q, want %q", got, want)
		}
	}
	s.w.Run(member.DifferenceGrace - time.Second)
	check()
	s.w.Run(2 * time.Second)
	check("users")
	master.Crash()
	s.expect("m3 takes over", 3*time.Second, s.Machine("m3").IsServing)
	missed.Readiness = master.Readiness
	s.w.Run(time.Second)
	check()
}

func TestAMasterKeepsItsClientsWhenAllCertificatesExpireTogether(t *testing.T) {
	s := formed(t, group.Options{})
	master, _ := s.roles()
	for _, m := range s.Machines() {
		m.Readiness.CertificateEnd = s.w.Wall() + 1000
	}
	s.w.Run(time.Second)
	master.Readiness.Expired = true // it is the first to notice
	s.w.Run(2 * time.Second)
	if !master.IsServing() {
		t.Error("the master has handed over")
	}
}

func TestASlaveWithAClosedPortIsTheLastToTakeOver(t *testing.T) {
	for name, closed := range map[string]int{"the first": 0, "the second": 1} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			master, slaves := s.roles()
			s.busy = false // so that both slaves are equally up to date
			slaves[closed].Readiness.ClosedPort = true
			s.w.Run(2 * time.Second)
			master.Crash()
			s.expect("the other slave takes over", 3*time.Second, slaves[1-closed].IsServing)
		})
	}
}
