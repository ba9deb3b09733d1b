/** JSON of the agent's HTTP API, as far as this page uses it. */

export interface Member {
  readonly name: string;
  readonly address: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  readonly status: "alive" | "leaving" | "left" | "failed" | "none";
  /** State of the failure detector: `alive`, `suspect`, `dead` or `left`. */
  readonly state: string;
  readonly since: string;
  readonly incarnation: number;
  readonly stopping?: true;
  readonly damped?: true;
  readonly replaced?: true;
  readonly cause?: string;
  readonly capabilities: string;
}

export interface Evidence {
  readonly time: string;
  readonly type: string;
  /** One clause in which "it" is the member. */
  readonly text: string;
}

export interface Explanation {
  readonly member?: Member;
  readonly summary: string;
  readonly evidence: readonly Evidence[];
}

/** Data of a member event. */
export interface MemberChange {
  readonly time: string;
  readonly member: Member;
  /** For a suspicion: the member that reported it. */
  readonly from?: string;
}

export interface Payload {
  readonly payload?: string;
  readonly payloadBase64?: string;
}

export const payloadText = ({ payload = "", payloadBase64 }: Payload): string =>
  payloadBase64 === undefined ? payload : `${payloadBase64} (base64)`;

export interface UserEvent extends Payload {
  readonly time: string;
  readonly name: string;
}

export interface Query extends Payload {
  readonly time: string;
  readonly name: string;
  /** Name of the member that sent the query. */
  readonly from: string;
}

/** Values are decimal texts, because they can exceed 2^53. */
export type Counter = Readonly<Record<"name" | "value" | "own", string>>;

export interface Aggregate {
  readonly name: string;
  readonly value: number;
  readonly reading?: Readonly<Record<"mean" | "min" | "max" | "count" | "age", number>>;
}

export interface ChannelUse extends Readonly<Record<"listeners" | "published" | "delivered", number>> {
  readonly name: string;
  readonly scope: string;
}

export interface DeviceLists {
  readonly versions: readonly { readonly version: string; readonly devices: number; readonly healthy: number }[];
  readonly problems: readonly { readonly device: string; readonly problem: string }[];
}

export interface Devices extends Readonly<Record<"gateways" | "devices" | "away", number>> {
  readonly rollouts: readonly (DeviceLists & { readonly name: string })[];
}

/** Counters since the start of the agent, except for `queues` and `healthScore`. */
export interface Stats {
  readonly time: string;
  readonly healthScore: number;
  readonly queues: Readonly<Record<"member" | "intent" | "event" | "query", number>>;
  readonly packets: Readonly<Record<"sent" | "received", number>>;
  readonly bytes: Readonly<Record<"sent" | "received", number>>;
  readonly streamBytes: Readonly<Record<"sent" | "received", number>>;
  readonly connectionBytes: Readonly<Record<"sent" | "received", number>>;
  readonly probes: {
    /** Round-trip times: the number in each bucket, and the upper limit of each but the last. */
    readonly limitsMs: readonly number[];
    readonly counts: readonly number[];
  };
}
