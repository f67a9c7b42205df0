package corosyncconf_test

import (
	"fmt"
	"log"
	"os"

	"clusterctl/corosyncconf"
)

const exampleConf = `totem {
	version: 2
	cluster_name: prod
	config_version: 7
	# The switch is slow to fail over.
	token: 3000
}
nodelist {
	node {
		name: n1
		nodeid: 1
		ring0_addr: 10.0.0.1
	}
}
`

func ExampleParse() {
	f, err := corosyncconf.Parse("corosync.conf", []byte(exampleConf))
	if err != nil {
		log.Fatal(err)
	}
	conf := f.Config()
	fmt.Println(conf.Totem.ClusterName, f.ConfigVersion())
	for _, n := range conf.Nodes {
		fmt.Println(n.ID, n.Name, n.Addrs[0])
	}
	// Output:
	// prod 7
	// 1 n1 10.0.0.1
}

// An edit changes only its own lines, so comments and indentation stay. Raise config_version once
// for each set of edits, and write Bytes to the file.
func ExampleFile_Set() {
	f, err := corosyncconf.Parse("corosync.conf", []byte(exampleConf))
	if err != nil {
		log.Fatal(err)
	}
	token, err := corosyncconf.ParsePath("totem.token")
	if err != nil {
		log.Fatal(err)
	}
	if err := f.Set(token, "5000"); err != nil {
		log.Fatal(err)
	}
	if err := f.BumpVersion(); err != nil {
		log.Fatal(err)
	}
	if _, err := os.Stdout.Write(f.Bytes()); err != nil {
		log.Fatal(err)
	}
	// Output:
	// totem {
	// 	version: 2
	// 	cluster_name: prod
	// 	config_version: 8
	// 	# The switch is slow to fail over.
	// 	token: 5000
	// }
	// nodelist {
	// 	node {
	// 		name: n1
	// 		nodeid: 1
	// 		ring0_addr: 10.0.0.1
	// 	}
	// }
}

// A new node is written in the style of the one before it.
func ExampleFile_AddNode() {
	f, err := corosyncconf.Parse("corosync.conf", []byte(exampleConf))
	if err != nil {
		log.Fatal(err)
	}
	if err := f.AddNode(corosyncconf.Node{Name: "n2", ID: 2, Votes: 1, Addrs: map[int]string{0: "10.0.0.2"}}); err != nil {
		log.Fatal(err)
	}
	fmt.Print(corosyncconf.UnifiedDiff("before", "after", []byte(exampleConf), f.Bytes()))
	// Output:
	// --- before
	// +++ after
	// @@ -11,4 +11,9 @@
	//  		nodeid: 1
	//  		ring0_addr: 10.0.0.1
	//  	}
	// +	node {
	// +		name: n2
	// +		nodeid: 2
	// +		ring0_addr: 10.0.0.2
	// +	}
	//  }
}
