// Record saves what the nodes of a lab answer to doctor. The node tests run it on the lab's management network.
//
// Usage: record FILE NODE...
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/dev/recording"
	"clusterctl/ssh"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(args []string) error {
	if len(args) < 2 {
		return errors.New("usage: record FILE NODE [NODE]")
	}
	dialer, err := ssh.NewDialer(ssh.Options{ConnectTimeout: 2 * time.Second})
	if err != nil {
		return err
	}
	defer dialer.Close()

	r := &recording.Recording{Seeds: args[1:]}
	client := cluster.Client{Connector: &cluster.Connector{Dialer: dialer}, SkipFenceTest: true}
	if _, err := client.Diagnose(r.Record(context.Background()), r.SeedNodes()); err != nil {
		return err
	}

	for _, seed := range r.SeedNodes() {
		n, err := client.Connector.Node(context.Background(), seed)
		if err == nil {
			n.Close()
		} else if problem.ProblemsOf(err).HasCode(problem.CodeAuth, seed.Name) {
			r.LockedOut = append(r.LockedOut, seed.Name)
		}
	}
	return r.Save(args[0])
}
