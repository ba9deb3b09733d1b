package main

import (
	"bufio"
	"fmt"
	"os"
	"sync"
	"time"
)

// members starts nodes of one pool in this process, for bench/crash.mjs. It prints "ready" after the start, "joined NAME"
// for each member that each of them sees join, and "failed NAME" for each that it declares dead.
// If paced, for bench/thousand.mjs, it obeys the commands "start N", "alive" and "say" of bench/hosts/member.mjs.
func members(n, network, first int, seed string, paced bool) {
	var mu sync.Mutex
	say := func(line string) {
		mu.Lock()
		defer mu.Unlock()
		fmt.Fprintln(os.Stdout, line)
	}
	c := &cluster{
		network:   network,
		onJoin:    func(name string) { say("joined " + name) },
		onDeath:   func(name string) { say("failed " + name) },
		onMessage: func() { say("heard message") },
	}
	if paced {
		c.key = make([]byte, 32)
	}
	start := func(count int) {
		for range min(count, n-len(c.nodes)) {
			started := c.start(first + len(c.nodes))
			c.nodes = append(c.nodes, started)
			join := func() {
				// A seed on a busy machine may not answer in time.
				for tries := 1; seed != "" && seed != started.endpoint(); tries++ {
					if _, err := started.list.Join([]string{seed}); err == nil {
						break
					} else if tries == 3 && !paced {
						fail(err.Error())
					}
					time.Sleep(time.Second)
				}
			}
			if paced {
				go join()
			} else {
				join()
			}
		}
	}
	if !paced {
		start(n)
		say("ready")
		select {}
	}
	say("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		command, number := "", 0
		_, _ = fmt.Sscan(lines.Text(), &command, &number)
		switch command {
		case "start":
			start(number)
		case "alive":
			for _, each := range c.nodes {
				number += int(each.alive.Load())
			}
		case "say":
			c.nodes[0].NotifyMsg(make([]byte, 64))
		}
		say(fmt.Sprint("done ", number))
	}
}
