/** The versions that the agent reports. */
export { VERSION } from "@hearsay/node/api/version";

/** Default Serf protocol version, and the oldest that is supported. */
export const SERF_PROTOCOL = 5;
export const SERF_PROTOCOL_MIN = 2;
