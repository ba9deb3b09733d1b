// @ts-check
/** The history of a trial, and the figures that it yields for the users of the healthy servers. Times are ms since 1970. */

/**
 * @typedef {object} Request
 * @property {number} id Also the id of the event that a request of the kind `news` broadcasts.
 * @property {"read" | "news" | "logout"} kind
 * @property {string} token
 * @property {string} server
 * @property {boolean} isAfterLogout Whether a server had confirmed the token's logout before the request began.
 * @property {number} at
 * @property {number} ms
 * @property {number | string} status The HTTP status, or the text of an error.
 *
 * @typedef {{ joinedAt?: number, heard: number[], wasInterrupted: boolean, hasEnded: boolean }} Session
 * @typedef {{ from: number, to?: number, isRecovered: boolean }} Outage
 * @typedef {{ tick: number, server: string, at: number }} Run
 *
 * @typedef {object} History
 * @property {number} faultAt
 * @property {number} backAt From then on, the sick server or its successor gets requests.
 * @property {number} endAt
 * @property {string[]} healthy The addresses of the healthy servers.
 * @property {string[]} sickKeys The cache keys that the sick server owned before the fault.
 * @property {string[]} idleKeys
 * @property {string[]} lostKeys The idle keys that the cache lacks at the end.
 * @property {Request[]} requests
 * @property {number[]} queries
 * @property {Run[]} runs
 * @property {Session[]} sessions
 * @property {Outage[]} outages
 *
 * @typedef {ReturnType<typeof figuresOf>} Figures
 */

const TICK_MS = 1000;

/** @param {History} history */
export function figuresOf(history) {
  const { faultAt, backAt, requests, sessions, sickKeys } = history;
  const undone = requests.filter(({ isAfterLogout, status }) => isAfterLogout && status === 200);
  const outages = history.outages.filter(({ to = Infinity }) => to >= faultAt);
  const unrecovered = history.outages.filter(({ isRecovered }) => !isRecovered);
  return {
    ...requestFigures(history),
    ...jobFigures(history),
    queries: history.queries.filter((at) => at >= faultAt).length,
    lostEntries: history.lostKeys.length,
    sickEntries: history.idleKeys.filter((key) => sickKeys.includes(key)).length,
    logoutsUndone: new Set(undone.map(({ token }) => token)).size,
    logoutsRejected: requests.filter(({ kind, status }) => kind === "logout" && status === 503).length,
    lostEvents: lostEvents(history),
    lostWhileConnected: lostEvents({ ...history, sessions: sessions.filter(({ wasInterrupted }) => !wasInterrupted) }),
    repeatedEvents: sessions.reduce((sum, { heard }) => sum + heard.length - new Set(heard).size, 0),
    outages: outages.length,
    unrecovered: unrecovered.length,
    unrecoveredOutsideFault: unrecovered.filter(({ from, to = 0 }) => to < faultAt || from > backAt).length,
  };
}

/** A "sick write" is a logout whose key the sick server owned. @param {History} history */
function requestFigures({ faultAt, endAt, requests, healthy, sickKeys }) {
  const logouts = new Map(requests.filter(({ kind }) => kind === "logout").map((one) => [one.token, one]));
  const hasFailed = (/** @type {Request} */ request) => {
    const logout = logouts.get(request.token);
    const mayBeRefused = logout && logout !== request && logout.at <= Math.ceil(request.at + request.ms);
    return request.status !== 200 && !(request.status === 401 && mayBeRefused);
  };
  const isSickWrite = (/** @type {Request} */ { kind, token }) => kind === "logout" && sickKeys.includes(token);
  const slowest = (/** @type {Request[]} */ some) => Math.max(0, ...some.map(({ ms }) => ms));
  const counted = requests.filter(({ server, at, ms }) => healthy.includes(server) && at + ms >= faultAt && at < endAt);
  const times = counted.map(({ ms }) => ms).sort((a, b) => a - b);
  const sickWrites = counted.filter(isSickWrite);
  const others = counted.filter((request) => !isSickWrite(request));
  return {
    requests: counted.length,
    p99Ms: times[Math.floor(0.99 * times.length)] ?? NaN,
    failed: others.filter(hasFailed).length,
    slowestMs: slowest(others),
    failedSickWrites: sickWrites.filter(hasFailed).length,
    slowestSickWriteMs: slowest(sickWrites),
  };
}

/** A run on the sick server during its fault can repeat a tick, but does not count as the tick's work. @param {History} history */
function jobFigures({ faultAt, backAt, endAt, runs, healthy }) {
  const figures = { skippedTicks: 0, repeatedTicks: 0 };
  for (let tick = Math.ceil(faultAt / TICK_MS) * TICK_MS; tick < endAt - TICK_MS; tick += TICK_MS) {
    const ofTick = runs.filter((run) => run.tick === tick);
    if (!ofTick.some(({ server, at }) => healthy.includes(server) || at > backAt - TICK_MS)) figures.skippedTicks++;
    if (ofTick.length > 1) figures.repeatedTicks++;
  }
  return figures;
}

/**
 * Counts each event of a healthy server once for each session that lacks it. A session is owed the events from its join on.
 * If the client knows that the session has ended, it is owed only those that were sent before a received event of the same server.
 * @param {History} history
 */
export function lostEvents({ requests, sessions, healthy }) {
  let lost = 0;
  for (const sender of healthy) {
    const sent = requests.filter(({ kind, server, status }) => kind === "news" && server === sender && status === 200);
    for (const { joinedAt = Infinity, heard, hasEnded } of sessions) {
      const ids = new Set(heard);
      const until = hasEnded ? (sent.findLast(({ id }) => ids.has(id))?.at ?? 0) : Infinity;
      lost += sent.filter(({ id, at, ms }) => at > joinedAt && Math.ceil(at + ms) < until && !ids.has(id)).length;
    }
  }
  return lost;
}
