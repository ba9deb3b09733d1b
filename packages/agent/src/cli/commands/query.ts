/** `hearsay query`: sends a query to all members and prints their responses. */
import { parseDuration } from "../../duration.ts";
import type { RpcQuery, RpcQueryRecord } from "../../rpc/client/client.ts";
import { withHearsayAgent } from "../client/hearsay-agent.ts";
import { Interruption } from "../interruption.ts";
import { json, parseFormat, printable, printableText, sorted, textOf } from "../output.ts";
import { scopeOf } from "../scope.ts";
import { type Call, type Flags, type Io, UsageError } from "../spec.ts";
import { parseTags } from "../tags.ts";
import { wordBytes } from "../typed-words.ts";

export async function run(call: Call): Promise<number> {
  const { flags, args, io } = call;
  const request = readRequest(flags, args);
  const view = parseFormat(flags.text("format")) === "json" ? new JsonView(io) : new TextView(io, request);
  return await withHearsayAgent(call, "Error sending query", "does not support -scope", async (client) => {
    using interruption = new Interruption();
    const { signal } = interruption;
    try {
      const records = await client.query(request, { signal });
      view.begin();
      for await (const record of records) view.show(record);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    view.end();
    return signal.aborted ? Interruption.exitCode : 0;
  });
}

function readRequest(flags: Flags, [name, payload = ""]: readonly string[]): RpcQuery {
  const timeout = flags.text("timeout") ?? "0";
  const timeoutMs = parseDuration(timeout);
  if (timeoutMs === undefined)
    throw new UsageError(`-timeout must be a duration such as 500ms, 15s or 1m30s, received "${timeout}"`);
  const relays = flags.text("relay-factor") ?? "0";
  if (!/^\d{1,3}$/.test(relays) || Number(relays) > 255) {
    throw new UsageError(`Relay factor must be between 0 and 255, not ${relays}`);
  }
  return {
    name: name!,
    payload: wordBytes(payload),
    filterNodes: flags.texts("node"),
    filterTags: parseTags(flags.texts("tag")),
    requestAck: !flags.on("no-ack"),
    relayFactor: Number(relays),
    timeoutMs,
    endEarly: flags.on("end-early"),
    scope: scopeOf(flags.text("scope")),
  };
}

/** Prints each record as it arrives. */
class TextView {
  readonly #io: Io;
  readonly #request: RpcQuery;
  #acks = 0;
  #responses = 0;

  constructor(io: Io, request: RpcQuery) {
    this.#io = io;
    this.#request = request;
  }
  begin(): void {
    this.#io.out(`Query '${this.#request.name}' dispatched\n`);
  }
  show({ type, from, payload }: RpcQueryRecord): void {
    if (type === "ack") {
      this.#acks++;
      this.#io.out(`Ack from '${printable(from)}'\n`);
      return;
    }
    this.#responses++;
    // As in Serf, remove one final line break, since the output of scripts usually ends with one.
    const body = payload.at(-1) === 0x0a ? payload.subarray(0, -1) : payload;
    const intro = `Response from '${printable(from)}': `;
    const { columns, outBytes } = this.#io;
    if (columns !== undefined || outBytes === undefined) {
      this.#io.out(`${intro}${printableText(textOf(body))}\n`);
      return;
    }
    // If the output is not a terminal, write the payload unchanged. One call, so that no other output comes between.
    outBytes.call(this.#io, Buffer.concat([Buffer.from(intro), body, Buffer.from("\n")]));
  }
  end(): void {
    if (this.#request.requestAck) this.#io.out(`Total Acks: ${this.#acks}\n`);
    this.#io.out(`Total Responses: ${this.#responses}\n`);
  }
}

/** Prints one object at the end. */
class JsonView {
  readonly #io: Io;
  readonly #acks: string[] = [];
  readonly #responses: (readonly [name: string, text: string])[] = [];

  constructor(io: Io) {
    this.#io = io;
  }
  begin(): void {}
  show({ type, from, payload }: RpcQueryRecord): void {
    if (type === "ack") this.#acks.push(from);
    else this.#responses.push([from, textOf(payload)]);
  }
  end(): void {
    // Go encodes an empty list as null, and clients expect that.
    const acks = this.#acks.length === 0 ? null : this.#acks;
    this.#io.out(json({ Acks: acks, Responses: sorted(Object.fromEntries(this.#responses)) }));
  }
}
