package linux

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Inspector lets a survey read what the next start needs.
func (p previewService) Inspector() survey.Inspector { return p.Server() }

// plannedService is the etcd of a spare host in a preview. installSpares has not run yet.
type plannedService struct {
	lab.Service
	lab  *linuxLab
	node Node
}

// Inspector lets a survey read what the installation needs.
func (p plannedService) Inspector() survey.Inspector { return p }

// DescribeSetup implements survey.Inspector.
func (p plannedService) DescribeSetup() survey.Setup {
	model := p.lab.record.Nodes[0].Found
	return survey.Setup{Settings: p.node.Found.All, New: &survey.NewSetup{
		Pairs:       settings.ListPairs(model.Start, p.node.Found.Start),
		Members:     p.lab.listMemberHosts(),
		Model:       p.lab.raw[0],
		CommonFiles: settings.ListCommonFiles(model.All),
	}}
}

// ReadBinary implements survey.Inspector. A spare host gets the etcd of the first member.
func (p plannedService) ReadBinary(ctx context.Context, _ lab.Host) survey.Binary {
	model := p.lab.record.Nodes[0]
	binary := survey.Binary{Version: model.Found.Version}
	if model.Found.PID == 0 {
		binary = survey.ReadBinary(ctx, p.lab.raw[0], model.Found.Binary, model.Found.User)
	}
	binary.Source = model.Name
	return binary
}

// FindObstacle implements survey.Inspector. A spare host has had no start.
func (plannedService) FindObstacle(context.Context, lab.Host, cause.Cause) survey.Obstacle {
	return survey.Obstacle{}
}
