/** A client of the agent's HTTP API, for Node.js and browsers. */
export * from "@hearsay/agent/http/client/client";
