/** The gate of a roll-out in which devices take part. A sleeping device shows a fault only by missing its check-ins, so this gate is long. */

/** The gate of members: ms. */
export const usualGateMs = 300_000;
/** The default for the fewest devices of a stage. */
export const fewestCanaries = 3;

/** A device counts as silent after three periods. The shortest gate outlasts that time by one period, and the default gate by three. */
const shortestPeriods = 4;
const usualPeriods = 6;

export const shortestDeviceGateMs = (periodMs: number): number => shortestPeriods * periodMs;
export const usualDeviceGateMs = (periodMs: number): number => Math.max(usualPeriods * periodMs, usualGateMs);
