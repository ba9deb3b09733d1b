// Prints the owner of a key among the working web servers, through the HTTP API of a local agent:
//
//	go run owner.go user:42
//
// docs/start/does-hearsay-fit.md#clients-of-a-sidecar shows how to start the agent.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
)

type Member struct {
	Name    string            `json:"name"`
	Address string            `json:"address"`
	Tags    map[string]string `json:"tags"`
}

func owner(key string) (member Member, err error) {
	path := "http://127.0.0.1:7374/v1/owner/" + url.PathEscape(key) + "?tag=role=web&tag=up=yes"
	request, err := http.NewRequest("GET", path, nil)
	if err != nil {
		return member, err
	}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("AGENT_TOKEN"))
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return member, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return member, fmt.Errorf("the agent answered %s", answer.Status)
	}
	err = json.NewDecoder(answer.Body).Decode(&member)
	return member, err
}

func main() {
	member, err := owner(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s at %s:%s\n", member.Name, member.Address, member.Tags["port"])
}
