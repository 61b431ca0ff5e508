package cli

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/internal/cli/cluster"
	"hopwire/test/kit/must"
)

func expectReadyTogether(t *testing.T, dirs ...string) {
	t.Helper()
	args := []string{"check", "--production", "--strict", "--one-hop"}
	for _, dir := range dirs {
		args = append(args, must.Get(filepath.Glob(dir+"/*/conf/activemq.xml"))(t)...)
	}
	expect(t, exitDone, ` 0 risks.*\nready for production\n\z`, args...)
}

func TestLinkedClustersOfOneNameAreReadyForProduction(t *testing.T) {
	t.Parallel()
	hub := newCluster(t, "--replicated", "--hosts", "a,b,c")
	group := newCluster(t, "--replicated", "--hosts", "x,y,z")
	spoke := newCluster(t, "--hosts", "shop")
	mesh := newCluster(t, "--mesh", "--hosts", "m,n")
	expect(t, exitDone, `brokerName is now prod-x\.`, "init", "--link", hub, group)
	expect(t, exitDone, `as the user link-prod-shop-prod\.`, "init", "--link", hub, spoke)
	expect(t, exitDone, `admin/link-prod.sh`, "init", "--link", hub, mesh)
	expectReadyTogether(t, hub, group, spoke, mesh)

	before := treeOf(t, group)
	expect(t, exitDone, `dials port 61617 of a, b, c`, "init", "--link", hub, group)
	expect(t, exitUsage, `already dials`, "init", "--link", group, hub)
	expect(t, exitUsage, `host of both clusters`, "init", "--link", group, group)
	expect(t, exitUsage, `already dials another cluster named prod`, "init", "--link",
		newCluster(t, "--hosts", "other"), group)
	if !maps.Equal(treeOf(t, group), before) {
		t.Error("a repeated or refused link has changed files")
	}
}

func TestLinkingAgainFollowsTheHubAndKeepsEdits(t *testing.T) {
	t.Parallel()
	hub := newCluster(t, "--replicated", "--hosts", "a,b,c")
	spoke := newCluster(t, "--hosts", "shop")
	expect(t, exitDone, `dials`, "init", "--link", hub, spoke)
	editFile(t, spoke+"/shared/activemq.xml", "maxReconnectDelay=2000", "maxReconnectDelay=999")
	must.Get(must.Get(cluster.Open(hub))(t).Add([]string{"d", "e"}, time.Now()))(t)
	expect(t, exitDone, `BEFORE you renew`, "init", "--new-authority", hub)
	expect(t, exitDone, `updated`, "init", "--renew", hub)
	expect(t, exitDone, `updated .*shared/link-prod.pem`, "init", "--link", hub, spoke)
	if xml := treeOf(t, spoke)["shop/conf/activemq.xml"]; !strings.Contains(xml,
		"ssl://e:61617)?maxReconnectDelay=999") {
		t.Errorf("the link lacks a new host or the edit:\n%s", xml)
	}
	expectReadyTogether(t, hub, spoke)
}
