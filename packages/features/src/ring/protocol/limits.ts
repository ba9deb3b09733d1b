/** The time limits of a hand-over, in ms. */

/** Longest time for which the keys of a named ring wait for a newcomer's join. Members that start together need a second. */
export const JOINING_MS = 2000;
/** The driver calls the machine at least this often. The rest of a longer gap is a stall, and does not count towards `JOINING_MS`. */
export const CHECK_MS = 250;
/** Longest time for which a peer delays keys that it has not owned. */
export const UNHEARD_MS = 1000;
/** The lifetime of a provisional confirmation. It is renewed after half of this time. */
export const CONFIRMATION_MS = 1000;
/** After a pause, a node without a settled peer reads the joins and claims of that pause for this time. */
export const BACKLOG_MS = 500;

/** The new owner takes the keys of a peer that is silent for this time, even without a verdict of the failure detector. */
export const SILENCE_MS = 10_000;
/** The same for a peer that answers, but whose member list differs. It allows for two push/pulls. */
export const DISAGREEMENT_MS = 60_000;
/** The same for a holder that a peer has listed, and that this node cannot ask. */
export const RUMOUR_MS = SILENCE_MS;

/** After a take-over, a recovering node counts unknown peers as the other side of a partition for this time. */
export const REUNION_MS = 10_000;
/** Other members may have taken over this much earlier than the first known verdict. */
export const VERDICT_SPREAD_MS = 1000;
/** An absence has begun at least this long before its first verdict. A longer suspicion extends the time. */
export const DETECTION_MS = 10_000;
/** After its first account, a returned member's further messages are judged by the same absence for this time. */
export const RETURN_MS = 10_000;

/** First and longest time limit of a question. */
export const FIRST_TIMEOUT_MS = 1000;
export const LONGEST_TIMEOUT_MS = 4000;
/** The wait before a question is repeated. It is the longest if news is expected, and otherwise a tenth of the elapsed time. */
export const SHORTEST_RETRY_MS = 20;
export const LONGEST_RETRY_MS = 500;
/** A member that lacks this node's latest mark after this time has missed its gossip. */
export const GOSSIP_MS = 1000;
