// Record saves what the nodes of a lab answer to doctor, or to the commands of a scene. The node tests run it on the lab's
// management network.
//
// Usage: record FILE NODE... | record -scene NAME FILE
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/recording"
)

func main() {
	scene := flag.String("scene", "", "the scene to record in place of doctor")
	flag.Parse()
	if err := run(context.Background(), recording.Scene(*scene), flag.Args()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, scene recording.Scene, args []string) error {
	if len(args) == 0 || (len(args) == 1) != (scene != "") {
		return errors.New("usage: record FILE NODE... | record -scene NAME FILE")
	}
	dialer, err := ssh.NewDialer(ssh.Options{ConnectTimeout: 2 * time.Second})
	if err != nil {
		return err
	}
	defer dialer.Close()

	r := &recording.Recording{Source: string(scene), Seeds: args[1:]}
	client := &cluster.Client{Connector: &connect.Connector{Dialer: dialer}, SkipFenceTest: true}
	if scene == "" {
		err = recordDoctor(ctx, r, client)
	} else {
		err = recordScene(ctx, r, client, scene)
	}
	if err != nil {
		return err
	}
	return r.Save(args[0])
}

func recordDoctor(ctx context.Context, r *recording.Recording, client *cluster.Client) error {
	if _, err := client.Diagnose(r.Record(ctx), r.SeedNodes()); err != nil {
		return err
	}

	for _, seed := range r.SeedNodes() {
		n, err := client.Connector.Node(ctx, seed)
		if err == nil {
			n.Close()
		} else if problem.ProblemsOf(err).HasCode(problem.CodeAuth, seed.Name) {
			r.LockedOut = append(r.LockedOut, seed.Name)
		}
	}
	return nil
}

// recordScene prints the outcomes, with which those of a replay can be compared.
func recordScene(ctx context.Context, r *recording.Recording, client *cluster.Client, scene recording.Scene) error {
	outcomes, err := scene.Play(r.Record(ctx), client)
	for command, o := range outcomes {
		fmt.Printf("%s: %v; refusal: %v\n", command, o.Findings, o.Err)
	}
	return err
}
