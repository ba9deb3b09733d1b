/** A pool under one protocol, as the lab drives and observes it. */
import type { LabAction } from "./action.ts";
import type { MemberLists } from "./member-lists.ts";
import type { LabSettings } from "./settings.ts";

export const Process = { runs: 0, dead: 1, paused: 2 } as const;
export type Process = (typeof Process)[keyof typeof Process];

export const View = { alive: 0, suspect: 1, dead: 2 } as const;
export type View = (typeof View)[keyof typeof View];

/** The most important content of a message. */
export const Content = {
  /** Pings, acks, heartbeats and questions. */
  check: 0,
  /** Requests for an indirect ping, and the answers without an ack. */
  relay: 1,
  rumour: 2,
  suspicion: 3,
  death: 4,
  /** A refutation, or a member that joins. */
  alive: 5,
} as const;
export type Content = (typeof Content)[keyof typeof Content];

export interface LabListener {
  /** A member has changed its view of another one. */
  onView(observer: number, about: number, view: View): void;
  /** A member has received the latest rumour. */
  onRumour(member: number): void;
  /** `arrivesAt` is undefined for a lost message. Both times: ms. */
  onMessage(from: number, to: number, content: Content, sentAt: number, arrivesAt: number | undefined): void;
}

export interface LabModel {
  /** Virtual time: ms. */
  readonly now: number;
  /** Only SWIM has member lists with versions. */
  readonly lists?: MemberLists;
  /** A member's value of the shared key. Only complete Hearsay nodes have that key. */
  valueAt?(member: number): string | undefined;
  run(ms: number): void;
  /** Gets only the actions that the protocol has (`hasAction`). */
  act(action: LabAction): void;
}

export type MakeModel = (settings: LabSettings, listener: LabListener) => LabModel;
