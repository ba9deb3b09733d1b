/** The share of a stream's duration that distance explains. Each stream opens a connection, and pays for TCP's handshake and slow start. */

/** The longest delay that distance alone explains: ms. */
export const maxDistanceMs = 800;
/** TCP's initial congestion window (RFC 6928), which doubles in each round trip: bytes. */
const initialWindowBytes = 14_600;

/** The number of round trips of a stream with this many bytes, on a link of unlimited bandwidth. */
export function roundTripsFor(bytes: number): number {
  return 1 + Math.ceil(Math.log2(1 + bytes / initialWindowBytes));
}
