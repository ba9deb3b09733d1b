# An image of `hearsay agent`. Build it in a clone: npm pack && docker build -f deploy/Dockerfile -t hearsay .
FROM node:26-slim

# Process 1 has to remove ended processes that event handlers leave behind. The agent does not, tini does.
RUN apt-get update \
 && apt-get install -y --no-install-recommends tini \
 && rm -rf /var/lib/apt/lists/*

COPY hearsay-*.tgz /tmp/
RUN npm install -g "$(ls -v /tmp/hearsay-*.tgz | tail -1)" \
 && rm /tmp/hearsay-*.tgz \
 && install -d /etc/hearsay \
 && install -d -o node /var/lib/hearsay

USER node
# The secret that guards the RPC is in the home directory. The volume is writable also if the rest of the container is not.
ENV HOME=/var/lib/hearsay
VOLUME /var/lib/hearsay
EXPOSE 7946/tcp 7946/udp

# With this signal the agent leaves the pool. Docker's default, TERM, would be a failure for the other members.
STOPSIGNAL SIGINT
HEALTHCHECK CMD hearsay health -live || exit 1

ENTRYPOINT ["tini", "--", "hearsay", "agent", "-config-dir=/etc/hearsay", "-snapshot=/var/lib/hearsay/pool.snapshot", "-state-file=/var/lib/hearsay/state", "-files-dir=/var/lib/hearsay/files", "-rejoin"]
