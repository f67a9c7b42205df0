package cluster_test

import (
	"context"
	"fmt"
	"log"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
	"clusterctl/test/sim"
)

// threeMachines returns a Client for simulated machines. A program that manages
// real machines sets Connector.Dialer instead: see ssh.NewDialer.
func threeMachines() *cluster.Client {
	machines := sim.New("n1", "n2", "n3")
	return &cluster.Client{Connector: &cluster.Connector{Connect: machines.Admin(1).Connect}}
}

func ExampleClient_Create() {
	client := threeMachines()
	nodes, _ := cluster.ParseNodes([]string{"n1", "n2", "n3"})
	links, _ := cluster.ParseLinks([]string{"10.0.0.0/24"})
	client.Approve = func(_ context.Context, t *cluster.Task) (bool, error) {
		for _, step := range t.Plan.Steps {
			fmt.Println("-", step.What)
		}
		return true, nil
	}
	if _, err := client.Create(context.Background(), cluster.CreateSpec{Name: "prod", Nodes: nodes, Links: links}); err != nil {
		log.Fatal(err)
	}
	// Output:
	// - install a new authkey, then write and validate corosync.conf.new
	// - install corosync.conf
	// - start and enable corosync, then wait for the cluster to form
}

func ExampleClient_Add() {
	ctx := context.Background()
	client := threeMachines()
	links, _ := cluster.ParseLinks([]string{"10.0.0.0/24"})
	first, _ := cluster.ParseNodes([]string{"n1", "n2"})
	if _, err := client.Create(ctx, cluster.CreateSpec{Name: "prod", Nodes: first, Links: links}); err != nil {
		log.Fatal(err)
	}

	seeds := []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}} // any node of the cluster
	third, _ := cluster.ParseNodes([]string{"n3"})
	if _, err := client.Add(ctx, seeds, cluster.AddSpec{Nodes: third}, false); err != nil {
		log.Fatal(err)
	}
	status, err := client.Status(ctx, seeds)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(status.Nodes), "nodes, quorate:", status.Quorum.Quorate)
	// Output: 3 nodes, quorate: true
}

func ExampleClient_Stop() {
	ctx := context.Background()
	client := threeMachines()
	nodes, _ := cluster.ParseNodes([]string{"n1", "n2", "n3"})
	links, _ := cluster.ParseLinks([]string{"10.0.0.0/24"})
	if _, err := client.Create(ctx, cluster.CreateSpec{Name: "prod", Nodes: nodes, Links: links}); err != nil {
		log.Fatal(err)
	}

	seeds := []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}
	task, err := client.Stop(ctx, seeds, cluster.ServiceSpec{Nodes: []string{"n3"}})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("changed:", task.Done)
	// Output: changed: true
}

// Real machines are reached as ssh(1) reaches them.
func ExampleClient_Status() {
	dialer, err := ssh.NewDialer(ssh.Options{Login: "root"})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = dialer.Close() }()
	client := &cluster.Client{Connector: &cluster.Connector{Dialer: dialer}}
	status, err := client.Status(context.Background(), []node.PlanNode{{Name: "n1"}})
	if err != nil {
		log.Print(err)
		return
	}
	fmt.Println("quorate:", status.Quorum.Quorate)
}
