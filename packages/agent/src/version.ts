/** The version of Hearsay. A test compares it with the manifest. */
export const VERSION = "0.3.0";
/** Default Serf protocol version, and the oldest that is supported. */
export const SERF_PROTOCOL = 5;
export const SERF_PROTOCOL_MIN = 2;
