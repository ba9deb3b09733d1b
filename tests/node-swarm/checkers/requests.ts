/** Requests (docs/guides/requests.md): a handler runs at most once, the reply is the call's own, and the error's code is true. */
import { type Checker, type Context, idOf, type Process, type Violation, valueFor } from "../checker.ts";
import { type Call, has } from "../history.ts";

const TIMEOUT_MS = 8000;
const notRun = ["UNKNOWN_MEMBER", "MEMBER_GONE", "UNREACHABLE", "NO_HANDLER"];
const unknown = ["REPLY_LOST", "TIMED_OUT"];

interface Request {
  readonly text: string;
  readonly caller: Process;
  readonly to: string;
  /** How long the handler takes. */
  readonly ms: number;
  runs: number;
  code?: string;
}

export class RequestChecker implements Checker {
  readonly #run: Context;
  readonly #requests: Request[] = [];

  constructor(run: Context) {
    this.#run = run;
  }

  onStart({ api, machine }: Process): void {
    if (!has(this.#run.history, "request")) return;
    api.handle("echo", async (value, { from, signal }) => {
      const request = this.#requests[idOf(value)!]!;
      const began = this.#run.pool.now();
      request.runs++;
      if (from !== request.caller.machine.name || machine.name !== request.to)
        this.#run.report("requests: fields", `${request.text} arrives at ${machine.name} from ${from}`);
      if (request.ms > 0) await this.#run.sleep(request.ms);
      if (request.ms > TIMEOUT_MS && !signal.aborted && machine.pausedUntil < began)
        this.#run.report("requests: no signal", `${request.text} is past its time limit`);
      return value;
    });
  }

  onCall(call: Call, process: Process): void {
    if (call.do !== "request") return;
    for (let i = 0; i < call.count; i++) {
      const { request, reply } = this.#send(process, call.to, call.bytes, call.ms);
      void this.#run.call(process, `request ${request.text}`, reply, [...notRun, ...unknown]);
    }
  }

  check(): void {
    for (const { text, runs, code = "" } of this.#requests) {
      if (runs > 1) this.#run.report("requests: twice", `${text} ran ${runs} times`);
      if (runs > 0 && notRun.includes(code)) this.#run.report("requests: false code", `${text} ran, with ${code}`);
    }
  }

  /** All members of a zone can call each other again. */
  async *unmet(): AsyncIterable<Violation> {
    if (!has(this.#run.history, "request")) return;
    const { nodes } = this.#run;
    const pairs = nodes.flatMap((caller) =>
      nodes
        .filter(({ machine }) => machine.spec.zone === caller.machine.spec.zone)
        .map(({ machine }) => this.#send(caller, machine.name, 0, 0)),
    );
    await Promise.allSettled(pairs.map(({ reply }) => reply));
    for (const { text, code } of pairs.map(({ request }) => request))
      if (code) yield { kind: "requests: fail when healed", text: `${text}: ${code}` };
  }

  #send(caller: Process, to: string, bytes: number, ms: number) {
    const id = this.#requests.length;
    const request: Request = { text: `${id} of ${caller.name} to ${to}`, caller, to, ms, runs: 0 };
    const value = valueFor(id, bytes);
    this.#requests.push(request);
    const reply = caller.api.request<Buffer>(to, "echo", value, { timeoutMs: TIMEOUT_MS }).then(
      (echo) => echo.equals(value) || this.#run.report("requests: wrong reply", `${request.text} gets ${idOf(echo)}`),
      (error) => {
        request.code = error.code;
        throw error;
      },
    );
    return { request, reply };
  }
}
