/**
 * Files (docs/fleets/file-distribution.md): a complete file has the published content; a node keeps its files across a restart; `fetchFile` resolves once a
 * running member has the file, and otherwise rejects on a member.
 */
import type { Device, HearsayNode, PoolFile } from "hearsay";
import { type Checker, type Context, type Machine, type Process, type Violation, valueFor } from "../checker.ts";
import type { Call, Scope } from "../history.ts";

interface Published {
  readonly content: Uint8Array;
  readonly scope: Scope;
  readonly zone: string | undefined;
  readonly publisher: Process;
  isResolved: boolean;
}

type Fetcher = Process<HearsayNode | Device>;

/** Writes a file to the disk of a node and publishes it. Resolves to undefined if that fails for a documented reason. */
export async function publish(
  run: Context,
  process: Process,
  name: string,
  version: string,
  content: Uint8Array,
  scope: Scope,
) {
  const { machine, api } = process;
  const disk = run.pool.disk(machine.place!);
  if (disk.isFull) return undefined;
  const path = `/build/${name}-${version}`;
  disk.write(path, content);
  return run.call(process, `publishFile ${name} ${version}`, api.publishFile(path, { name, version, scope }));
}

export const hasContent = (run: Context, machine: Machine, path: string | undefined, content: Uint8Array): boolean =>
  path !== undefined && (run.pool.disk(machine.place!).read(path) as Buffer | undefined)?.equals(content) === true;

export class FileChecker implements Checker {
  readonly #run: Context;
  readonly #published = new Map<string, Published>();
  /** The names of the files that a call has made complete on each machine. */
  readonly #kept = new Map<Machine, Set<string>>();
  /** The calls of `fetchFile` that wait. A device may wait for ever, so the run does not watch them. */
  readonly #waiting = new Set<{ readonly process: Fetcher; readonly name: string }>();
  /** The files for which a last fetch was begun after all faults. */
  readonly #probed = new Set<string>();

  constructor(run: Context) {
    this.#run = run;
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "fetch") this.#fetch(process, call.file);
    if (call.do !== "publish-file" || this.#published.has(call.file)) return;
    const { file, scope, bytes } = call;
    const content = valueFor(this.#published.size, bytes);
    const published = { content, scope, zone: process.machine.spec.zone, publisher: process, isResolved: false };
    this.#published.set(file, published);
    void publish(this.#run, process, file, "1", content, scope).then((result) => {
      published.isResolved = result !== undefined;
      if (result) this.#onComplete(process, result.value);
    });
  }

  onDeviceCall(call: Call, process: Process<Device>): void {
    if (call.do === "fetch") this.#fetch(process, call.file);
  }

  async *unmet(): AsyncIterable<Violation> {
    const { nodes } = this.#run;
    if (this.#published.size === 0) return;
    const lists = new Map<Process, PoolFile[]>();
    for (const process of nodes) lists.set(process, await process.api.files());
    for (const [name, { content, scope, zone, publisher, isResolved }] of this.#published) {
      const reach = nodes.filter(({ machine }) => scope === "all" || machine.spec.zone === zone);
      const fileOn = (process: Process) => lists.get(process)!.find((file) => file.name === name);
      for (const process of reach) {
        const { state, path } = fileOn(process) ?? {};
        if (state === "complete" && !hasContent(this.#run, process.machine, path, content))
          yield { kind: "files: content", text: `${process.name} lists ${name} as complete, with another content` };
        if (state !== "complete" && this.#kept.get(process.machine)?.has(name))
          yield { kind: "files: lost", text: `${process.name} had ${name}, whose state is now ${state}` };
      }
      // The publication is a shared key, which a crash can lose. A node without the content lists the file only if it has that key.
      const isPublished = (isResolved && !publisher.ending) || reach.some((one) => fileOn(one)?.state === "none");
      if (!isPublished) continue;
      const ignorant = reach.find((process) => !fileOn(process));
      if (ignorant) yield { kind: "files: not listed", text: `${ignorant.name} does not list ${name}` };
      if (!reach.some((process) => fileOn(process)?.state === "complete")) {
        for (const wait of this.#waiting)
          if (wait.name === name && nodes.some((node) => node === wait.process))
            yield { kind: "files: never ended", text: `${wait.process.name} waits for ${name}, which no member has` };
        continue;
      }
      const lacking = reach.find((process) => fileOn(process)?.state !== "complete");
      if (lacking && !this.#probed.has(name)) this.#fetch(lacking, name, []);
      this.#probed.add(name);
      for (const wait of this.#waiting)
        if (wait.name === name && !wait.process.ending)
          yield { kind: "files: never fetched", text: `${wait.process.name} waits for ${name}, which a member has` };
    }
  }

  #fetch(process: Fetcher, name: string, codes = ["UNKNOWN_FILE", "FILE_UNAVAILABLE"]): void {
    const run = this.#run;
    const wait = { process, name };
    const since = run.pool.now();
    const fetching = process.api.fetchFile(name);
    const onSettled = async () => {
      this.#waiting.delete(wait);
      const result = await run.call(process, `fetchFile ${name}`, fetching, codes, since);
      if (result) this.#onComplete(process, result.value);
    };
    this.#waiting.add(wait);
    fetching.then(onSettled, onSettled);
  }

  #onComplete({ name, machine }: Fetcher, file: PoolFile): void {
    if (
      file.state !== "complete" ||
      !hasContent(this.#run, machine, file.path, this.#published.get(file.name)!.content)
    )
      this.#run.report("files: content", `${name} gets ${file.name} as ${file.state}, without the published content`);
    this.#kept.set(machine, (this.#kept.get(machine) ?? new Set<string>()).add(file.name));
  }
}
