/** Records the calls that a server makes to its agent, with all their arguments. */

/** Parts of an agent and of its node whose methods are recorded too, and methods that return such a part. */
const PARTS = new Set(["node", "aggregates", "identity", "keys", "rollouts", "shared", "state", "counter", "channel"]);
/** Calls that every command makes, and one that comes some time after the answer. */
const OMITTED = new Set(["on", "off", "members", "local", "stats", "afterLeave"]);

/** @param calls gets a line for each call: `node.forceLeave("n3",{"prune":true,"signal":"(signal)"})` */
export function recording<T extends object>(part: T, calls: string[], path = ""): T {
  return new Proxy(part, {
    get(_, key) {
      const value: unknown = Reflect.get(part, key, part);
      if (typeof key === "symbol") return value;
      const name = `${path}${key}`;
      if (typeof value !== "function") return isPart(key, value) ? recording(value, calls, `${name}.`) : value;
      return (...args: unknown[]) => {
        if (key === "service") {
          const service: object = Reflect.apply(value, part, args);
          return service.constructor.name === "AgentAggregates" ? recording(service, calls, "aggregates.") : service;
        }
        if (!OMITTED.has(key)) calls.push(`${name}(${args.map(textOf).join(",")})`);
        const result: unknown = Reflect.apply(value, part, args);
        return isPart(key, result) ? recording(result, calls, `${name}().`) : result;
      };
    },
  });
}

const isPart = (key: string, value: unknown): value is object => PARTS.has(key) && typeof value === "object";

function textOf(argument: unknown): string {
  if (argument === undefined) return "undefined";
  return JSON.stringify(argument, function (this: Record<string, unknown>, key) {
    const value = this[key];
    if (value instanceof AbortSignal) return "(signal)";
    if (value instanceof Uint8Array) return `(bytes) ${Buffer.from(value).toString("latin1")}`;
    if (typeof value === "function") return "(function)";
    return typeof value === "bigint" ? String(value) : value;
  });
}
