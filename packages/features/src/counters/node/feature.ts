/** Replicated counters in a node. With a state file, an addition or deletion is written to its log before the call resolves. */

import { optionError } from "@hearsay/node/api/errors";
import { checkMemberName, requireScope } from "@hearsay/node/options/call-checks";
import { refuseFilter, unlessIndex } from "@hearsay/node/options/call-options";
import type { ApiPart, Feature } from "@hearsay/node/port/feature";
import { stateFeature, writeWaitsOf } from "../../state/node/feature.ts";
import type { ScopeOptions } from "../../state/node/state-api.ts";
import { type CheckedWrite, checkDeletion, checkName, checkWrite, scopeIn } from "../../state/node/state-checks.ts";
import { withState } from "../../state/node/state-errors.ts";
import type { LogSupplier } from "../../state/node/store/table-log.ts";
import { countersExtension } from "../protocol/extension.ts";
import { maxCounterNameBytes } from "../protocol/table/counter-limits.ts";
import type { Counter, CounterApi } from "./counter-api.ts";
import { CounterCalls, type CounterPort } from "./counter-calls.ts";
import { counterLogFormat } from "./counter-log.ts";
import { counterTables } from "./counter-tables.ts";
import * as mirror from "./mirror.ts";

/**
 * Generations that can begin in the same millisecond and still differ. These 12 bits and the 41 of the time are the 53 bits that a double
 * holds exactly.
 */
const GENERATIONS_PER_MS = 4096;
/** Period after which generation numbers repeat, so that they remain exact in a double: ms, about 70 years. */
const GENERATIONS_REPEAT_MS = 2 ** 41;

export const countersFeature: Feature<CounterCalls | undefined, CounterPort | undefined> & LogSupplier = {
  ...counterTables,
  name: "counters",
  wideScopes: ["all", "region"],
  stateLog: counterLogFormat,
  extensions({ isExtended }, { platform, rng }) {
    if (!isExtended) return [];
    const ms = platform.scheduler.time.wallNow() % GENERATIONS_REPEAT_MS;
    return [countersExtension(ms * GENERATIONS_PER_MS + rng.fork("counter generation").below(GENERATIONS_PER_MS))];
  },
  open(host) {
    const state = host.service(stateFeature);
    return state && new CounterCalls(host, state);
  },
  mirror,
  api(host, inZone): ApiPart<CounterApi> {
    const portFor = (method: string, options: ScopeOptions | undefined) => {
      const scope = scopeIn(method, options);
      withState(inZone);
      requireScope(scope, host.settings.place);
      return host.port(countersFeature, scope)!;
    };
    return {
      members: {
        counter(name, options) {
          const port = portFor("counter", unlessIndex(options));
          const scope = options?.scope ?? "zone";
          return counterFor(port, name, (checked, write) =>
            writeWaitsOf(host).run(scope, { is: "counts" }, checked, write),
          );
        },
        counters: (options) => [...portFor("counters", options).counters.names()].sort(),
      },
    };
  },
};

/** See `WriteWaits.run`. */
type Change = <T>(options: CheckedWrite, write: () => Promise<T>) => Promise<T>;

function counterFor(port: CounterPort, name: string, change: Change): Counter {
  return {
    name: checkName("the counter name", name, maxCounterNameBytes),
    async add(amount = 1, options) {
      const checked = checkWrite("counter.add", options);
      await change(checked, () => port.add(name, checkAmount(amount), checked.ttl, checked.signal));
    },
    async delete(options) {
      const checked = checkDeletion("counter.delete", options);
      return change(checked, () => port.delete(name, undefined, checked.signal));
    },
    value(member?: unknown) {
      refuseFilter("counter.value", member, "for the share of one member, use contribution(member)");
      return port.counters.value(name);
    },
    contribution: (member = port.name) => port.counters.contribution(checkMemberName(member), name),
  };
}

/** @throws NodeError BAD_OPTION */
function checkAmount(amount: unknown): number {
  const number = typeof amount === "bigint" ? Number(amount) : amount;
  if (Number.isSafeInteger(number)) return number as number;
  const hint = typeof number === "number" ? undefined : "use node.counter(name).add(1, { ttl })";
  throw optionError("amount", number, "must be a safe integer", { hint });
}
