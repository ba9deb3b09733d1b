/** The events of a fault test. Each process appends its own to a file, with the time of a clock that all processes share. */
import { openSync, readdirSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";

import type { OwnerFact } from "../../tests/owner-model/facts.ts";

export const VARIANTS = ["plain", "encrypted", "isolate", "grace", "signed", "old"] as const;
export const NAMES = ["n0", "n1", "n2", "n3", "n4"] as const;
/** The member that runs the last release in the variant `old`. */
export const OLD_NAME = "n1";
/** The hits after which the rate limit blocks a client. */
export const LIMIT = 10;
/** The tags of the ring with a hand-over. */
export const DOCUMENT_TAGS = { serves: "documents" };

export interface Plan {
  /** Determines the faults and the calls, but not the kernel's timing. */
  readonly seed: number;
  /** Duration of the phase `storm`. */
  readonly seconds: number;
  readonly variant: (typeof VARIANTS)[number];
  /** The option `routing` of the Socket.IO adapter. */
  readonly routing?: "rooms" | undefined;
  /** The kinds of faults. Default: all. */
  readonly only?: readonly string[] | undefined;
}

/** Odd seeds retain few messages, so that subscribers miss some. */
export const retainedBy = ({ seed }: Plan): number => (seed % 2 === 1 ? 64 : 1024);

/**
 * `deploy`: members leave and join, without any fault. `storm`: faults. `calm`: the pool heals. `settled`: all calls have to
 * succeed. `rest`: no further calls. `over`: the runner kills all processes.
 */
export type Phase = "deploy" | "storm" | "calm" | "settled" | "rest" | "over";

/** A request whose handler takes `handlerMs`, and then throws if it `fails`. */
interface Job {
  readonly limitMs: number;
  readonly handlerMs: number;
  readonly fails: boolean;
}

export type Operation =
  | { readonly op: "publish"; readonly channel: string }
  | ({ readonly op: "request"; readonly to: string } & Job)
  | ({ readonly op: "ring"; readonly key: string } & Job)
  | { readonly op: "hit" | "blocked-hit"; readonly key: string; readonly limitMs: number }
  | { readonly op: "ask" | "leave"; readonly limitMs: number }
  | { readonly op: "shared"; readonly key: string; readonly deletes: boolean }
  | { readonly op: "add" | "own" };

/** The result of `ask`: the servers that have answered, and the members that the caller then listed as alive. */
export interface Answers {
  readonly names: readonly string[];
  readonly living: readonly string[];
}

type Entries = readonly (readonly [key: string, value: unknown])[];

export type Fact =
  // Of the runner
  | { readonly type: "plan"; readonly plan: Plan }
  | { readonly type: "phase"; readonly phase: Phase }
  | { readonly type: "start" | "stop"; readonly of: string }
  | { readonly type: "exit"; readonly of: string; readonly status: string }
  | { readonly type: "fault"; readonly kind: string; readonly hosts: readonly number[]; readonly ms: number }
  | { readonly type: "healed"; readonly kind: string; readonly since: number }
  | { readonly type: "key-rotated" }
  // Of a member's process
  | { readonly type: "crash"; readonly text: string }
  | { readonly type: "stall"; readonly since: number }
  /** A late timer, below the length of a stall. */
  | { readonly type: "lag"; readonly since: number }
  | { readonly type: "log"; readonly text: string }
  | { readonly type: "member"; readonly change: string; readonly name: string }
  | { readonly type: "usage"; readonly heapBytes: number; readonly descriptors: number; readonly cpuMs: number }
  | ({ readonly type: "call"; readonly id: string } & Operation)
  | { readonly type: "end"; readonly id: string; readonly value?: unknown; readonly code?: string }
  /** The process has answered a hit from its own count during this call. */
  | { readonly type: "fallback"; readonly id: string }
  | { readonly type: "subscribe" | "ready"; readonly channel: string }
  | {
      readonly type: "message";
      readonly channel: string;
      readonly from: string;
      /** The call that has published it. Undefined if the value is not whole. */
      readonly id: string | undefined;
      readonly seq: number;
      readonly missed: number;
      readonly restarted: boolean;
      /** The members that the subscriber lists as alive. Left out if the message follows its predecessor. */
      readonly living?: readonly string[];
    }
  | { readonly type: "handled"; readonly id: string; readonly from: string; readonly owner?: string | undefined }
  | { readonly type: "owner"; readonly fact: OwnerFact }
  | { readonly type: "io-ready" }
  | { readonly type: "io-asked"; readonly id: string }
  | { readonly type: "count"; readonly count: number }
  | {
      readonly type: "view";
      readonly alive: readonly string[];
      readonly owners: string;
      readonly shared: Entries;
      /** By member. */
      readonly own: Readonly<Record<string, Entries>>;
      readonly count: number;
    };

/** `process` is a member's name with the number of its start, such as `n2.3`. */
export type Event = Fact & { readonly at: number; readonly process: string };
export type Recorder = (fact: Fact) => void;

/** The monotonic clock of the machine: ms. */
export const now = (): number => Number(process.hrtime.bigint() / 1000n) / 1000;
export const nameOf = (process: string): string => process.split(".")[0]!;
export const hasStateFile = (name: string): boolean => Number(name.slice(1)) % 2 === 0;

/** Writes each event at once, so that a killed process loses none. */
export function recorderOf(folder: string, process: string): Recorder {
  const file = openSync(join(folder, `${process}.jsonl`), "a");
  return (fact) => writeSync(file, `${JSON.stringify({ at: now(), process, ...fact })}\n`);
}

/** The events before the phase `over`, in the order of their times. */
export function readEvents(folder: string): Event[] {
  const events = readdirSync(folder)
    .filter((file) => file.endsWith(".jsonl"))
    .flatMap((file) => readFileSync(join(folder, file), "utf8").split("\n").slice(0, -1))
    .map((line) => JSON.parse(line) as Event)
    .sort((a, b) => a.at - b.at);
  const end = events.findIndex((event) => event.type === "phase" && event.phase === "over");
  return end < 0 ? events : events.slice(0, end);
}
