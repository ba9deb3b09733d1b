/** Rings (docs/guides/sharding.md): `change` reports every change, a request runs at most once and only on an owner, and a drain reaches all members. */
import { rendezvous } from "hearsay";
import { type Checker, type Context, type Process, type Violation, zoneOf } from "../checker.ts";
import { type Call, has } from "../history.ts";

/** Enough keys that most members own one. */
const keys = ["a", "b", "c", "d", "e", "f"];
const notRun = ["NO_OWNER", "UNKNOWN_MEMBER", "MEMBER_GONE", "UNREACHABLE", "NO_HANDLER"];
const unknown = ["REPLY_LOST", "TIMED_OUT"];

interface Request {
  readonly text: string;
  readonly key: string;
  /** How long the handler takes. */
  readonly ms: number;
  runs: number;
  code?: string;
}

const ownerAmong = (names: readonly string[], key: string) => rendezvous(key, names, 1)[0];
const namesOf = (members: readonly { readonly name: string }[]) => members.map(({ name }) => name).sort();
const ringOf = ({ api }: Process) => namesOf(api.ring().owners("", 100));

export class RingChecker implements Checker {
  readonly #run: Context;
  readonly #isUsed: boolean;
  readonly #requests: Request[] = [];
  /** The members of each process's ring, according to its `change` events. */
  readonly #views = new Map<Process, readonly string[]>();
  /** The processes that have called `drain`, each with the processes that have confirmed the drain. */
  readonly #drains = new Map<Process, readonly Process[]>();

  constructor(run: Context) {
    this.#run = run;
    this.#isUsed = has(run.history, "ask-owners") || has(run.history, "drain");
  }

  onStart(process: Process): void {
    if (!this.#isUsed) return;
    const { api, name } = process;
    let checkPrevious = () => {};
    this.#views.set(process, ringOf(process));
    api.ring().on("change", ({ added, removed, previousOwner }) => {
      const before = this.#views.get(process)!;
      const text = `${name} had ${before}, adds [${added}] and removes [${removed}]`;
      if (added.some((one) => before.includes(one)) || removed.some((one) => !before.includes(one)))
        this.#run.report("rings: false change", text);
      this.#views.set(process, [...before.filter((one) => !removed.includes(one)), ...added].sort());
      // The answers of the last event must outlast this change.
      checkPrevious();
      checkPrevious = () => {
        if (keys.some((key) => previousOwner(key)?.name !== ownerAmong(before, key)))
          this.#run.report("rings: previous owner", text);
      };
      checkPrevious();
    });
    api.handle("owned", async (id) => {
      const request = this.#requests[id as number]!;
      const view = this.#views.get(process)!;
      request.runs++;
      if (ownerAmong(view, request.key) !== api.name)
        this.#run.report("rings: not the owner", `${request.text} runs on ${name}, whose ring has ${view}`);
      if (request.ms > 0) await this.#run.sleep(request.ms);
      return id;
    });
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "drain") void this.#drain(process);
    if (call.do !== "ask-owners") return;
    for (const key of keys) {
      const { request, reply } = this.#send(process, key, call.ms);
      void this.#run.call(process, `ring.request ${request.text}`, reply, [...notRun, ...unknown]);
    }
  }

  check(): void {
    if (!this.#isUsed) return;
    const run = this.#run;
    for (const { text, runs, code = "" } of this.#requests) {
      if (runs > 1) run.report("rings: twice", `${text} ran ${runs} times`);
      if (runs > 0 && notRun.includes(code)) run.report("rings: false code", `${text} ran, with ${code}`);
    }
    for (const process of run.nodes) this.#checkMembers(process);
  }

  /** Each ring holds the running members of its zone that have not drained, and all its owners answer. */
  async *unmet(): AsyncIterable<Violation> {
    if (!this.#isUsed) return;
    const { nodes } = this.#run;
    for (const process of nodes) {
      const owners = zoneOf(nodes, process).filter((one) => !this.#drains.has(one));
      const expected = namesOf(owners.map(({ machine }) => machine));
      if (`${ringOf(process)}` !== `${expected}`)
        yield { kind: "rings: differ", text: `${process.name} has [${ringOf(process)}] instead of [${expected}]` };
      const sent = keys.map((key) => this.#send(process, key, 0));
      await Promise.allSettled(sent.map(({ reply }) => reply));
      for (const { text, code } of sent.map(({ request }) => request))
        if (code !== (owners.length > 0 ? undefined : "NO_OWNER"))
          yield { kind: "rings: fail when healed", text: `${text}: ${code}` };
    }
  }

  #checkMembers(process: Process): void {
    const run = this.#run;
    // Read first, because a lookup would make up for a missing event.
    const view = this.#views.get(process)!;
    const names = ringOf(process);
    const text = `the ring of ${process.name} has [${names}]`;
    // A lookup notices a pause by the clock, but a paused process emits no event.
    const isPaused = process.machine.pausedUntil > run.pool.now();
    if (!isPaused && `${view}` !== `${names}`) run.report("rings: no change", `${text}, and its events give [${view}]`);
    const candidates = namesOf(process.api.owners("", 100));
    if (`${candidates}` !== `${names}`) run.report("rings: members", `${text}, and node.owners has [${candidates}]`);
    for (const [{ name, machine, ending }, confirmers] of this.#drains)
      if (!ending && confirmers.includes(process) && names.includes(machine.name))
        run.report("rings: drain", `${text} after the drain of ${name}`);
  }

  async #drain(process: Process): Promise<void> {
    const { api } = process;
    // A process that starts meanwhile may replace one that has confirmed.
    const running = zoneOf(this.#run.nodes, process);
    if (!this.#drains.has(process)) this.#drains.set(process, []);
    if (!(await this.#run.call(process, "drain", api.ring().drain(), ["TIMED_OUT"])) || process.ending) return;
    const alive = namesOf(api.members().filter(({ status }) => status === "alive"));
    const confirmers = running.filter(({ machine, ending }) => !ending && alive.includes(machine.name));
    this.#drains.set(process, confirmers);
    for (const one of confirmers) this.#checkMembers(one);
  }

  #send(caller: Process, key: string, ms: number) {
    const id = this.#requests.length;
    const request: Request = { text: `${id} of ${caller.name} for ${key}`, key, ms, runs: 0 };
    this.#requests.push(request);
    const sent = caller.api.ring().request(key, "owned", id, { timeoutMs: 8000 });
    const reply = sent.then(
      (echo) => echo === id || this.#run.report("rings: wrong reply", `${request.text} gets ${echo}`),
      (error) => {
        request.code = error.code;
        throw error;
      },
    );
    return { request, reply };
  }
}
