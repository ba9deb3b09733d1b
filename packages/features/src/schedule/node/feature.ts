/** Scheduled jobs in a node. Every member keeps the status of the pool's jobs, also if its program has registered none. */

import { setNewest } from "@hearsay/core";
import type { HealthReason, Member } from "@hearsay/node/api/api";
import { NodeError } from "@hearsay/node/api/errors";
import { keyOfCopies } from "@hearsay/node/api/version";
import { LivingMembers } from "@hearsay/node/members/living-members";
import { readMetrics } from "@hearsay/node/metrics/metric-table";
import type { ApiHost, Feature } from "@hearsay/node/port/feature";
import { Candidates } from "@hearsay/node/selection/rendezvous";
import { requestsOf } from "../../requests/node/feature.ts";
import { ringFeature } from "../../ring/node/feature.ts";
import { markOf, Stage } from "../../ring/protocol/drain-tag.ts";
import { stateFeature } from "../../state/node/feature.ts";
import { decodeValue } from "../../state/node/value-codec.ts";
import { jobPrefix } from "../../state/protocol/config/reserved-keys.ts";
import { type JobNumbers, jobMetricSpecs } from "./metrics.ts";
import { isFailing, isJobName, isStatus, merge, type Status, statusIn } from "./status.ts";

/** The request is a job's name and status. The reply is the merged status. */
export const statusHandler = "hearsay:job";
/** Before a job's name, in the shared key that holds its status, the id of its ring and its plan. */
export const statusPrefix = `${jobPrefix}\0status/`;
/** Most statuses in memory (LRU). */
const MAX_KEPT = 1024;

const tableKey = keyOfCopies("job table");

/** The node may belong to another copy of the library. */
export const jobTableOf = ({ node }: Pick<ApiHost, "node">): JobTable => Reflect.get(node, tableKey);

export class JobTable {
  readonly registered = new Set<JobNumbers & { reasons(): HealthReason[] }>();
  readonly #host: ApiHost;
  readonly #living: LivingMembers<Member>;
  readonly #statuses = new Map<string, Status>();

  constructor(host: ApiHost) {
    this.#host = host;
    this.#living = new LivingMembers<Member>(host.node);
  }

  /** Merges the known status, the shared key and `news`, and keeps the result. */
  status(name: string, news?: unknown): Status {
    const now = this.#host.node.scheduler.time.wallNow();
    const stored = this.#host.port(stateFeature)?.getShared(statusPrefix + name);
    const copies = [this.#statuses.get(name), stored && decodeValue(stored.value), news];
    const status = copies.map((copy) => statusIn(copy, now)).reduce(merge);
    setNewest(this.#statuses, name, status, MAX_KEPT);
    return status;
  }

  /** The jobs that any member has registered. The keys of former jobs remain, but their rings are empty. */
  activity(): object | undefined {
    const { node, port } = this.#host;
    const stored = [...(port(stateFeature)?.reservedEntries() ?? [])].filter(({ key }) => key.startsWith(statusPrefix));
    if (stored.length === 0) return undefined;
    const members = this.#living.members();
    return stored.flatMap(({ key, value, writer }) => {
      const name = key.slice(statusPrefix.length);
      const { ring, nextTick, stuckAt } = Object(decodeValue(value));
      if (typeof ring !== "string") return [];
      const holders = members.filter(({ reservedTags }) => markOf(reservedTags, ring)?.stage === Stage.owning);
      const [owner] = new Candidates(holders.map((one) => one.name)).rank(name, 1);
      if (owner === undefined) return [];
      const { success, failure } = this.status(name);
      const row = { name, owner, success, failure, isFailing: isFailing({ success, failure }) };
      // An earlier owner may have had another schedule.
      if (writer !== owner || !Number.isSafeInteger(nextTick)) return row;
      return { ...row, nextTick, isStuck: typeof stuckAt === "number" && node.scheduler.time.wallNow() > stuckAt };
    });
  }
}

export const scheduleFeature: Feature = {
  name: "schedule",
  reasonsWithWarning: ["job-failed"],
  api(host) {
    const table = new JobTable(host);
    Object.defineProperty(host.node, tableKey, { value: table });
    requestsOf(host).uncounted.add(statusHandler);
    requestsOf(host).handlers.set(statusHandler, async (request) => {
      const { name, status } = Object(request);
      if (isJobName(name) && isStatus(status)) return table.status(name, status);
      await host.port(ringFeature)?.countMalformed();
      throw new NodeError("BAD_VALUE", "received a malformed job status");
    });
    return {
      members: {},
      metrics: () => (table.registered.size > 0 ? readMetrics(jobMetricSpecs, [...table.registered]) : []),
      reasons: () => [...table.registered].flatMap((job) => job.reasons()),
      activity: () => table.activity(),
    };
  },
};
