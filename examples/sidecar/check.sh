#!/bin/sh
# Checks a local program every second, and corrects the agent's tag `up` if the tag differs from the result.
# Other members select working programs with /v1/alive?tag=up=yes.
#
# The program, the agent and this loop can start in any order. The loop notices a crashed or frozen program, and restores
# the tag after a restart of the agent. Run the loop under a supervisor, because the tag keeps its last value if the loop ends.
# docs/start/does-hearsay-fit.md#clients-of-a-sidecar shows how to start the agent.
agent() {
  # The header goes through a pipe, because other accounts can read the command line of curl.
  echo "Authorization: Bearer ${AGENT_TOKEN:?}" | curl --silent --show-error --fail --max-time 2 --header @- "$@"
}
while sleep 1; do
  up=no
  curl --silent --fail --max-time 2 --output /dev/null http://127.0.0.1:8080/ && up=yes
  agent http://127.0.0.1:7374/v1/self | grep -q "\"up\":\"$up\"" ||
    agent --output /dev/null --request PATCH --data "{ \"up\": \"$up\" }" http://127.0.0.1:7374/v1/tags
done
