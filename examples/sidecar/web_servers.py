"""Keeps a list of the working web servers, through the HTTP API of a local agent.

It reads the list again after each member event, and after a restart of the agent.
docs/start/does-hearsay-fit.md#clients-of-a-sidecar shows how to start the agent.
"""
import json, os, sys, time
from http.client import HTTPException
from urllib.request import Request, urlopen

HEADERS = {"Authorization": "Bearer " + os.environ["AGENT_TOKEN"]}

def ask(path):
    request = Request("http://127.0.0.1:7374/v1/" + path, headers=HEADERS)
    # The timeout expires only if the agent hangs, because its streams are never silent for that long.
    return urlopen(request, timeout=60)

def web_servers():
    members = json.load(ask("alive?tag=role=web&tag=up=yes"))["members"]
    return [f"{member['address']}:{member['tags']['port']}" for member in members]

while True:
    try:
        with ask("events") as events:
            print(web_servers(), flush=True)
            for line in events:
                if line.startswith(b"event: member-"):
                    print(web_servers(), flush=True)
    except (OSError, HTTPException) as error:
        print("the agent does not answer:", error, file=sys.stderr)
    time.sleep(1)
