// @ts-check
/** Reads the traffic of a test pool from its simulated network. */

/** The bytes that all members have sent, and the streams that they have opened.
 *  @param {object} pool */
export function trafficOf(pool) {
  const { world } =
    /** @type {{ world: { nodes: { traffic: Record<"bytesSent" | "streamBytesSent" | "streamsOpened", number> }[] } }} */ (
      pool
    );
  return {
    bytes: world.nodes.reduce((sum, { traffic }) => sum + traffic.bytesSent + traffic.streamBytesSent, 0),
    streams: world.nodes.reduce((sum, { traffic }) => sum + traffic.streamsOpened, 0),
  };
}
