// The benchmarks' pools of HashiCorp's memberlist. The part `cluster` does the same work as bench/cluster.mjs, and prints its
// results as one JSON object.
//
//	memberlist-bench cluster --n=100
//	memberlist-bench members --n=33 --first=0 --seed=127.44.0.0:7946
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

func main() {
	if len(os.Args) < 2 {
		fail("usage: memberlist-bench cluster|members [flags]")
	}
	flags := flag.NewFlagSet(os.Args[1], flag.ExitOnError)
	n := flags.Int("n", 100, "nodes in this process")
	network := flags.Int("net", 43, "second octet of the nodes' addresses, 127.NET.x.y")
	rest := flags.Float64("rest", 30, "length of the window at rest, seconds")
	broadcasts := flags.Int("broadcasts", 9, "repeats of the broadcast")
	limit := flags.Float64("limit", 180, "longest wait until all see all, seconds")
	first := flags.Int("first", 0, "number of the first node")
	seed := flags.String("seed", "", "address of a member to join")
	paced := flags.Bool("paced", false, "members: start the nodes on command, all at once and with a key")
	_ = flags.Parse(os.Args[2:])

	var result any
	switch os.Args[1] {
	case "members":
		members(*n, *network, *first, *seed, *paced)
	case "cluster":
		result = scenario(options{
			n: *n, network: *network, rest: seconds(*rest),
			broadcasts: *broadcasts, limit: seconds(*limit),
		})
	default:
		fail("unknown part " + os.Args[1])
	}
	out, err := json.Marshal(map[string]any{"what": versions(), "result": result})
	if err != nil {
		fail(err.Error())
	}
	fmt.Println(string(out))
}

// versions names the library and the compiler that this binary was made with.
func versions() string {
	text := runtime.Version()
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, dep := range info.Deps {
			if strings.HasSuffix(dep.Path, "/memberlist") {
				text = "memberlist " + dep.Version + ", " + text
			}
		}
	}
	return text
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func fail(text string) {
	fmt.Fprintln(os.Stderr, "memberlist-bench: "+text)
	os.Exit(1)
}
