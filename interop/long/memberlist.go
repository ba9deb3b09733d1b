// A member with Serf's delegate versions, for memberlist.ts. It binds to the address in its argument, and prints its events.
package main

import (
	"fmt"
	"os"

	"github.com/hashicorp/memberlist"
)

func main() {
	events := make(chan memberlist.NodeEvent, 64)
	config := memberlist.DefaultWANConfig()
	config.Name, config.BindAddr = "memberlist", os.Args[1]
	config.DelegateProtocolMin, config.DelegateProtocolMax, config.DelegateProtocolVersion = 2, 5, 5
	config.Events = &memberlist.ChannelEventDelegate{Ch: events}
	if _, err := memberlist.Create(config); err != nil {
		panic(err)
	}
	for event := range events {
		status := "alive"
		if event.Event == memberlist.NodeLeave {
			status = "left"
		}
		fmt.Printf("%s %s %q\n", event.Node.Name, status, event.Node.Meta)
	}
}
