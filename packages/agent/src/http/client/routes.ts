// biome-ignore-all format: written by a test
/**
 * Types of the HTTP API's routes. `client-types.test.ts` writes this file from the schemas of the routes:
 * npx vitest run --project unit packages/agent/src/http/client -u
 */

export interface Member {
  readonly name: string;
  /** IP address. */
  readonly address: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  /** Status as in Serf. */
  readonly status: "alive" | "leaving" | "left" | "failed" | "none";
  /** State of the failure detector. A suspect still has the status `alive`. */
  readonly state: "alive" | "suspect" | "dead" | "left";
  /** Start of the present status, as this agent saw it, in ISO 8601. */
  readonly since: string;
  readonly incarnation: number;
  /** The member has announced that its process stops. */
  readonly stopping?: true;
  /** Flap damping holds back the events of this member. */
  readonly damped?: true;
  /** Of a failed member whose process has ended. */
  readonly cause?: "connection refused";
  /** Letters of the supported extensions of Serf's protocol. Empty for Serf agents. */
  readonly capabilities: string;
}

export interface Explanation {
  readonly member?: Member;
  /** The reasons for the status, in one sentence. */
  readonly summary: string;
  /** The latest observations of the failure detector, oldest first. Each type has further fields. */
  readonly evidence: readonly {
    readonly time: string;
    readonly type: string;
    /** A clause for people, in which "it" is the member. */
    readonly text: string;
    readonly [field: string]: unknown;
  }[];
}

export interface StateEntry {
  /** The member whose key it is. No other member writes it. */
  readonly member: string;
  readonly key: string;
  /** The value: anything that JSON can hold. */
  readonly value?: unknown;
  /** Instead of `value`: bytes, in base64. */
  readonly valueBase64?: string;
}

export interface SharedEntry {
  readonly key: string;
  /** The value: anything that JSON can hold. */
  readonly value?: unknown;
  /** Instead of `value`: bytes, in base64. */
  readonly valueBase64?: string;
  /** The member that wrote the value. */
  readonly writer: string;
  /** Time of the write by the clock of its writer, in ISO 8601. */
  readonly time: string;
}

export interface Counter {
  readonly name: string;
  /** Sum of all additions that have arrived here. Decimal text, because it can exceed 2^53. */
  readonly value: string;
  /** Sum of the additions of this agent. */
  readonly own: string;
}

export interface Aggregate {
  readonly name: string;
  /** The value of this agent. */
  readonly value: number;
  /** The present estimate. Missing before the first result. */
  readonly reading?: {
    /** Time since the members took the values of this estimate: ms. */
    readonly age: number;
    readonly epoch: number;
    /** Number of members that had a value. */
    readonly count: number;
    readonly sum: number;
    readonly mean: number;
    readonly min: number;
    readonly max: number;
    /** Population variance of the values. */
    readonly variance: number;
    readonly quantiles: {
      readonly p01: number | null;
      readonly p05: number | null;
      readonly p25: number | null;
      readonly p50: number | null;
      readonly p75: number | null;
      readonly p95: number | null;
      readonly p99: number | null;
    };
    /** Estimated relative error of `mean`. */
    readonly meanError: number;
    /** Estimated relative error of `count` and `sum`. */
    readonly countError: number;
    /** Estimated relative error of a quantile. */
    readonly quantileError: number;
  };
}

export interface KeyChange {
  /** First eight hex digits of the SHA-256 of the key's bytes. */
  readonly fingerprint: string;
  /** Whether every member that was alive has carried out the operation. */
  readonly ok: boolean;
  /** Empty if `ok`. */
  readonly error: string;
  /** Number of members that were alive, the agent included. */
  readonly nodes: number;
  /** Number of members that answered. */
  readonly responses: number;
  /** Number of answers that report a failure. */
  readonly errors: number;
  /** Reasons of failures, and remarks, by member. */
  readonly messages: Readonly<Record<string, string>>;
  /** Members that have not answered. */
  readonly silent: readonly string[];
  /** With the scope `all`: the result of each zone. */
  readonly zones?: readonly {
    readonly zone: string;
    /** Whether every member that was alive has carried out the operation. */
    readonly ok: boolean;
    /** Empty if `ok`. */
    readonly error: string;
    /** Number of members that were alive, the agent included. */
    readonly nodes: number;
    /** Number of members that answered. */
    readonly responses: number;
    /** Number of answers that report a failure. */
    readonly errors: number;
    /** Reasons of failures, and remarks, by member. */
    readonly messages: Readonly<Record<string, string>>;
    /** Members that have not answered. */
    readonly silent: readonly string[];
  }[];
}

export interface Missed {
  /** What is missing, and why. */
  readonly reason: string;
}

export interface Problem {
  /** A code of this API or of the library. It does not change between releases. */
  readonly code: string;
  /** One sentence for people. */
  readonly message: string;
  /** Of a failed health check: the codes of the reasons. */
  readonly reasons?: readonly string[];
}

/** By method and path. */
export interface Routes {
  /** All members that the agent knows, in name order. */
  readonly "GET /v1/members": {
    readonly query?: {
      /** Only members with this status. */
      readonly status?: "alive" | "leaving" | "left" | "failed";
      /** Only members with this tag, written `KEY=VALUE`. May be repeated. */
      readonly tag?: readonly string[];
    };
    readonly answer: {
      readonly members: readonly Member[];
    };
  };
  /** One member, with the evidence for its status. */
  readonly "GET /v1/members/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: Explanation;
  };
  /** The agent's own member. */
  readonly "GET /v1/self": {
    readonly answer: Member;
  };
  /** Members to send requests to: alive, not suspected, not about to stop. Without the agent's own member. */
  readonly "GET /v1/alive": {
    readonly query?: {
      /** Only members with this tag, written `KEY=VALUE`. May be repeated. */
      readonly tag?: readonly string[];
    };
    readonly answer: {
      readonly members: readonly Member[];
    };
  };
  /** The member that owns a key, by rendezvous hashing among the members with these tags. */
  readonly "GET /v1/owner/{key}": {
    readonly params: {
      readonly key: string;
    };
    readonly query?: {
      /** Only members with this tag, written `KEY=VALUE`. May be repeated. */
      readonly tag?: readonly string[];
    };
    readonly answer: Member;
  };
  /** Joins a pool through these addresses. Answers when every address was tried; an error if none has answered. */
  readonly "POST /v1/join": {
    readonly body: {
      /** `HOST`, `HOST:PORT` or `srv:NAME`. */
      readonly addresses: readonly string[];
      /** Deliver the user events from before the join that the members remember. */
      readonly replay?: boolean;
    };
    readonly answer: {
      /** Number of addresses that answered. */
      readonly contacted: number;
      readonly failures: readonly {
        readonly address: string;
        readonly error: string;
      }[];
    };
  };
  /** Leaves the pool gracefully, which takes seconds, and ends the agent. */
  readonly "POST /v1/leave": Record<never, never>;
  /** Declares a failed member left. */
  readonly "POST /v1/members/{name}/force-leave": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Also remove the member from the list. */
      readonly prune?: boolean;
    };
  };
  /** Changes tags of the agent's own member. Null removes a tag; tags that are not mentioned stay. */
  readonly "PATCH /v1/tags": {
    readonly body: Readonly<Record<string, string | null>>;
    readonly answer: Member;
  };
  /** Events as they happen, or from the one after `Last-Event-ID` on. */
  readonly "GET /v1/events": {
    readonly query?: {
      /** Only events of this type. May be repeated. */
      readonly type?: readonly ("member-join" | "member-leave" | "member-failed" | "member-update" | "member-reap" | "member-suspect" | "member-refuted" | "user-event" | "remote-failed" | "remote-returned" | "zone-lost" | "zone-returned" | "query")[];
      /** Id of the last event received; as the header `Last-Event-ID`. */
      readonly after?: string;
    };
    readonly events: {
      readonly event: "problem";
      readonly id?: string;
      readonly data: Problem;
    } | {
      readonly event: "position";
      readonly id?: string;
      readonly data: Record<never, never>;
    } | {
      readonly event: "member-join" | "member-leave" | "member-failed" | "member-update" | "member-reap" | "member-suspect" | "member-refuted";
      readonly id?: string;
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        readonly member: Member;
        /** Only in `member-suspect`: the member that reported the suspicion. */
        readonly from?: string;
      };
    } | {
      readonly event: "user-event";
      readonly id?: string;
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        readonly name: string;
        /** The payload as text. */
        readonly payload?: string;
        /** Instead of `payload`: bytes that are not UTF-8, in base64. */
        readonly payloadBase64?: string;
        /** Lamport time of the event. */
        readonly lTime: number;
        /** Zone of the sender. Only in events that were also sent to other zones. */
        readonly zone?: string;
      };
    } | {
      readonly event: "remote-failed";
      readonly id?: string;
      /** A member of another zone has failed. */
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        readonly zone: string;
        readonly name: string;
      };
    } | {
      readonly event: "remote-returned";
      readonly id?: string;
      /** A member of another zone that had failed is alive again. */
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        readonly zone: string;
        readonly name: string;
      };
    } | {
      readonly event: "zone-lost";
      readonly id?: string;
      /** All bridges of a zone have failed. */
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        readonly zone: string;
      };
    } | {
      readonly event: "zone-returned";
      readonly id?: string;
      /** A lost zone can be reached again. */
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        readonly zone: string;
      };
    } | {
      readonly event: "query";
      readonly id?: string;
      readonly data: {
        /** When the agent received the event, in ISO 8601. */
        readonly time: string;
        /** Names the query in `POST /v1/queries/{id}/answer`. */
        readonly id: string;
        readonly name: string;
        /** The payload as text. */
        readonly payload?: string;
        /** Instead of `payload`: bytes that are not UTF-8, in base64. */
        readonly payloadBase64?: string;
        /** The member that has sent the query. */
        readonly from: string;
        /** Answers after this time are ignored. */
        readonly deadline: string;
      };
    } | {
      readonly event: "missed";
      readonly id?: string;
      readonly data: Missed;
    };
  };
  /** Sends a user event to all members. */
  readonly "POST /v1/events": {
    readonly body: {
      readonly name: string;
      /** The payload as text. */
      readonly payload?: string;
      /** Instead of `payload`: bytes that are not UTF-8, in base64. */
      readonly payloadBase64?: string;
      /** Only the latest event of this name matters, so members may skip earlier ones. */
      readonly coalesce?: boolean;
      /** `zone`: the members of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
  };
  /** Sends a query to the members, and streams their answers until all have answered or the deadline has passed. */
  readonly "POST /v1/queries": {
    readonly body: {
      readonly name: string;
      /** The payload as text. */
      readonly payload?: string;
      /** Instead of `payload`: bytes that are not UTF-8, in base64. */
      readonly payloadBase64?: string;
      /** Only members with these names. */
      readonly members?: readonly string[];
      /** Only members whose tags match: tag to RE2 pattern. */
      readonly tags?: Readonly<Record<string, string>>;
      /** Time until the deadline. Default: by the size of the pool, as in Serf. */
      readonly timeoutMs?: number;
      /** Number of other members that also forward each answer. */
      readonly relayFactor?: number;
      /** `zone`: the members of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly events: {
      readonly event: "problem";
      readonly id?: string;
      readonly data: Problem;
    } | {
      readonly event: "started";
      readonly id?: string;
      readonly data: {
        readonly deadline: string;
      };
    } | {
      readonly event: "ack";
      readonly id?: string;
      readonly data: {
        /** The member that has received the query. */
        readonly from: string;
      };
    } | {
      readonly event: "answer";
      readonly id?: string;
      readonly data: {
        readonly from: string;
        /** The payload as text. */
        readonly payload?: string;
        /** Instead of `payload`: bytes that are not UTF-8, in base64. */
        readonly payloadBase64?: string;
      };
    } | {
      readonly event: "done";
      readonly id?: string;
      readonly data: {
        readonly acks: number;
        readonly answers: number;
      };
    };
  };
  /** Answers a query that this agent has received: an event `query` of `GET /v1/events` has its id. */
  readonly "POST /v1/queries/{id}/answer": {
    readonly params: {
      readonly id: string;
    };
    readonly body: {
      /** The payload as text. */
      readonly payload?: string;
      /** Instead of `payload`: bytes that are not UTF-8, in base64. */
      readonly payloadBase64?: string;
    };
  };
  /** Pings all members by gossip, and compares those that answer with those listed as alive. */
  readonly "GET /v1/reachability": {
    readonly answer: {
      /** Number of members that have answered. */
      readonly answered: number;
      /** Names of members that are listed as alive and have not answered. */
      readonly silent: readonly string[];
      /** Names of members that have answered and are not listed as alive. */
      readonly unexpected: readonly string[];
    };
  };
  /** Metrics in Prometheus' text format. */
  readonly "GET /metrics": {
    readonly query?: {
      /** Add the metrics of Serf and memberlist, under their names. */
      readonly "serf-names"?: boolean;
    };
    readonly answer: string;
  };
  /** Whether the agent is live. Otherwise the status is 503, and only a restart helps. */
  readonly "GET /livez": {
    readonly answer: {
      readonly live: boolean;
      readonly ready: boolean;
      /** The codes of the reasons. */
      readonly reasons: readonly string[];
    };
  };
  /** Whether the agent is ready for requests. Otherwise the status is 503. */
  readonly "GET /readyz": {
    readonly query?: {
      /** An agent that has lost all other members is not ready. */
      readonly connected?: boolean;
    };
    readonly answer: {
      readonly live: boolean;
      readonly ready: boolean;
      /** The codes of the reasons. */
      readonly reasons: readonly string[];
    };
  };
  /** The health of the agent, with the messages of its reasons. */
  readonly "GET /v1/health": {
    readonly answer: {
      readonly live: boolean;
      readonly ready: boolean;
      readonly reasons: readonly {
        /** A fixed word. */
        readonly code: string;
        readonly severity: "not-live" | "not-ready" | "warning";
        /** One line for people, with the remedy. */
        readonly message: string;
      }[];
    };
  };
  /** The configuration in force, without keys, tokens, tag values and commands. */
  readonly "GET /v1/config": {
    /** Settings by the keys of configuration files. */
    readonly answer: Readonly<Record<string, unknown>>;
  };
  /** The keys of all members, or of one, in pages of up to 1 MiB. */
  readonly "GET /v1/state": {
    readonly query?: {
      /** Only the keys of this member. */
      readonly member?: string;
      /** Only keys that begin with this text. */
      readonly prefix?: string;
      /** `next` of the previous page. */
      readonly after?: string;
    };
    readonly answer: {
      readonly entries: readonly StateEntry[];
      /** Value of the parameter `after` for the next page. Missing on the last page. */
      readonly next?: string;
    };
  };
  /** One of the agent's own keys, or a key of another member. */
  readonly "GET /v1/state/{key}": {
    readonly params: {
      readonly key: string;
    };
    readonly query?: {
      /** The member whose key it is. Default: the agent. */
      readonly member?: string;
    };
    readonly answer: StateEntry;
  };
  /** Writes one of the agent's own keys. */
  readonly "PUT /v1/state/{key}": {
    readonly params: {
      readonly key: string;
    };
    readonly body: {
      /** The value: anything that JSON can hold. */
      readonly value?: unknown;
      /** Instead of `value`: bytes, in base64. */
      readonly valueBase64?: string;
      /** Time until the key is deleted on all members. */
      readonly ttlMs?: number;
    };
  };
  /** Deletes one of the agent's own keys. */
  readonly "DELETE /v1/state/{key}": {
    readonly params: {
      readonly key: string;
    };
  };
  /** Changes of the keys of all members, or of one, as they arrive. */
  readonly "GET /v1/state-changes": {
    readonly query?: {
      /** Only the keys of this member. */
      readonly member?: string;
      /** Only keys that begin with this text. */
      readonly prefix?: string;
      /** First send the existing keys. */
      readonly initial?: boolean;
    };
    readonly events: {
      readonly event: "problem";
      readonly id?: string;
      readonly data: Problem;
    } | {
      readonly event: "position";
      readonly id?: string;
      readonly data: Record<never, never>;
    } | {
      readonly event: "set";
      readonly id?: string;
      readonly data: {
        readonly member: string;
        readonly key: string;
        /** The value: anything that JSON can hold. */
        readonly value?: unknown;
        /** Instead of `value`: bytes, in base64. */
        readonly valueBase64?: string;
        /** When this agent received the change, in ISO 8601. */
        readonly time: string;
      };
    } | {
      readonly event: "delete";
      readonly id?: string;
      readonly data: {
        readonly member: string;
        readonly key: string;
        /** When this agent received the change, in ISO 8601. */
        readonly time: string;
      };
    } | {
      readonly event: "missed";
      readonly id?: string;
      readonly data: Missed;
    };
  };
  /** The keys that all members share, in pages of up to 1 MiB. */
  readonly "GET /v1/shared": {
    readonly query?: {
      /** Only keys that begin with this text. */
      readonly prefix?: string;
      /** `next` of the previous page. */
      readonly after?: string;
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly answer: {
      readonly entries: readonly SharedEntry[];
      /** Value of the parameter `after` for the next page. Missing on the last page. */
      readonly next?: string;
    };
  };
  /** One of the shared keys. */
  readonly "GET /v1/shared/{key}": {
    readonly params: {
      readonly key: string;
    };
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly answer: SharedEntry;
  };
  /** Writes one of the shared keys. */
  readonly "PUT /v1/shared/{key}": {
    readonly params: {
      readonly key: string;
    };
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly body: {
      /** The value: anything that JSON can hold. */
      readonly value?: unknown;
      /** Instead of `value`: bytes, in base64. */
      readonly valueBase64?: string;
      /** Time until the key is deleted on all members. */
      readonly ttlMs?: number;
    };
  };
  /** Deletes one of the shared keys. */
  readonly "DELETE /v1/shared/{key}": {
    readonly params: {
      readonly key: string;
    };
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
  };
  /** Changes of the shared keys, as they arrive. */
  readonly "GET /v1/shared-changes": {
    readonly query?: {
      /** Only keys that begin with this text. */
      readonly prefix?: string;
      /** First send the existing keys. */
      readonly initial?: boolean;
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly events: {
      readonly event: "problem";
      readonly id?: string;
      readonly data: Problem;
    } | {
      readonly event: "position";
      readonly id?: string;
      readonly data: Record<never, never>;
    } | {
      readonly event: "set";
      readonly id?: string;
      readonly data: {
        readonly key: string;
        /** The value: anything that JSON can hold. */
        readonly value?: unknown;
        /** Instead of `value`: bytes, in base64. */
        readonly valueBase64?: string;
        readonly writer: string;
        /** When this agent received the change, in ISO 8601. */
        readonly time: string;
      };
    } | {
      readonly event: "delete";
      readonly id?: string;
      readonly data: {
        readonly key: string;
        readonly writer: string;
        /** When this agent received the change, in ISO 8601. */
        readonly time: string;
      };
    } | {
      readonly event: "missed";
      readonly id?: string;
      readonly data: Missed;
    };
  };
  /** All counters. */
  readonly "GET /v1/counters": {
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly answer: {
      readonly counters: readonly Counter[];
    };
  };
  /** One counter. A counter that does not exist is 0. */
  readonly "GET /v1/counters/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly answer: Counter;
  };
  /** Adds to a counter. */
  readonly "POST /v1/counters/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly body?: {
      /** A whole number, which may be negative. */
      readonly amount?: number;
      /** Time until the counter ends on all members, if this addition creates it. */
      readonly ttlMs?: number;
    };
    readonly answer: {
      readonly name: string;
      /** Sum of all additions that have arrived here. Decimal text, because it can exceed 2^53. */
      readonly value: string;
      /** Sum of the additions of this agent. */
      readonly own: string;
      /** Why the addition is not in the agent's state file, such as a full disk. It counts all the same: do not repeat it. */
      readonly unsaved?: string;
    };
  };
  /** Deletes a counter on all members. */
  readonly "DELETE /v1/counters/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** `zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
  };
  /** The aggregates in which this agent has a value. */
  readonly "GET /v1/aggregates": {
    readonly answer: {
      readonly aggregates: readonly Aggregate[];
    };
  };
  /** One aggregate. */
  readonly "GET /v1/aggregates/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: Aggregate;
  };
  /** Sets this agent's value in an aggregate. */
  readonly "PUT /v1/aggregates/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      readonly value: number;
      /** Time between two exchanges with other members. The same on all members. */
      readonly roundMs?: number;
      /** Rounds until all members start again with their present values. */
      readonly epochRounds?: number;
    };
  };
  /** Removes this agent's value from an aggregate. */
  readonly "DELETE /v1/aggregates/{name}": {
    readonly params: {
      readonly name: string;
    };
  };
  /** Messages of a channel, once and in the order of each sender. Answers when all members know of the subscription. */
  readonly "GET /v1/channels/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Id of the last event received; as the header `Last-Event-ID`. */
      readonly after?: string;
      /** `zone`: a channel of the agent's pool. `region`: one of all zones in its region. `all`: one of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
    readonly events: {
      readonly event: "problem";
      readonly id?: string;
      readonly data: Problem;
    } | {
      readonly event: "position";
      readonly id?: string;
      readonly data: Record<never, never>;
    } | {
      readonly event: "message";
      readonly id?: string;
      readonly data: {
        /** The member that has published the message. */
        readonly from: string;
        /** Number of the message among those of this process of the sender, from 1. */
        readonly seq: number;
        /** The value: anything that JSON can hold. */
        readonly value?: unknown;
        /** Instead of `value`: bytes, in base64. */
        readonly valueBase64?: string;
        /** The first message of a new process of the sender. */
        readonly restarted?: true;
      };
    } | {
      readonly event: "missed";
      readonly id?: string;
      readonly data: Missed;
    };
  };
  /** Publishes a message. Answers when a subscriber on another member has it, or when there is none. */
  readonly "POST /v1/channels/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      /** The value: anything that JSON can hold. */
      readonly value?: unknown;
      /** Instead of `value`: bytes, in base64. */
      readonly valueBase64?: string;
      /** `zone`: a channel of the agent's pool. `region`: one of all zones in its region. `all`: one of all zones. */
      readonly scope?: "zone" | "region" | "all";
    };
  };
  /** The published files, and how much of each this agent has. */
  readonly "GET /v1/files": {
    readonly answer: {
      readonly files: readonly {
        /** Name in the pool. */
        readonly name: string;
        readonly version: string;
        /** Bytes. */
        readonly size: number;
        /** SHA-256 Merkle root of the content, in hex. */
        readonly root: string;
        /** Time in ISO 8601. */
        readonly publishedAt: string;
        /** The member that has published the file. */
        readonly publisher: string;
        /** The publisher's public key. */
        readonly publicKey: string;
        /** How much of the file this agent has. */
        readonly state: "none" | "fetching" | "paused" | "complete";
        /** Bytes that this agent has. */
        readonly bytes: number;
        /** Number of other members that are known to have or to fetch the file. */
        readonly peers: number;
        /** Whether the file is kept until it is removed. */
        readonly pinned: boolean;
      }[];
    };
  };
  /** The content of a file that this agent has. Ranges are supported. */
  readonly "GET /v1/files/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** Default: the version that was published last. */
      readonly version?: string;
    };
    readonly answer: Blob;
  };
  /** The latest roll-out of each name. */
  readonly "GET /v1/rollouts": {
    readonly answer: {
      readonly rollouts: readonly {
        readonly name: string;
        readonly version: string;
        /** The most frequent other version at the start. */
        readonly from?: string;
        /** `back`: members go back to the version that they had. */
        readonly phase: "running" | "paused" | "complete" | "stopped" | "back";
        /** Why it was stopped or taken back. */
        readonly reason?: string;
        /** Time of the start, in ISO 8601. */
        readonly time: string;
        /** Share of the members in each stage. */
        readonly stages: readonly number[];
        /** Number of the present stage, from 1. 0: the first one has not begun. */
        readonly stage: number;
        /** Share of a stage's members that must be healthy on the new version. */
        readonly healthy: number;
        /** How long they must be healthy. */
        readonly forMs: number;
        /** Fewest members of a stage. */
        readonly atLeast: number;
        /** An aggregate whose mean must not exceed `most`. */
        readonly aggregate?: {
          readonly name: string;
          readonly most: number;
        };
        /** How long a member may fetch and apply the version. */
        readonly applyTimeoutMs?: number;
        /** The new version and the versions of a rollback must be published files. */
        readonly requireFiles?: boolean;
        /** Members and devices that need attention now. */
        readonly findings?: {
          /** Number of all of them. */
          readonly count: number;
          /** At most 20, the most serious first. */
          readonly first: readonly {
            readonly name: string;
            readonly state: "unhealthy" | "stuck" | "failed" | "pending" | "warning";
            readonly text: string;
            readonly isDevice?: boolean;
          }[];
        };
        /** Unhealthy, stuck and failed members and devices at the moment of the stop or rollback. */
        readonly causes?: {
          /** Number of all of them. */
          readonly count: number;
          /** At most 20, the most serious first. */
          readonly first: readonly {
            readonly name: string;
            readonly state: "unhealthy" | "stuck" | "failed" | "pending" | "warning";
            readonly text: string;
            readonly isDevice?: boolean;
          }[];
        };
        /** After a rollback: reachable members and devices that are still on their way back. */
        readonly returning?: number;
        /** Why the roll-out or its rollback may not work as planned. */
        readonly warnings?: readonly string[];
        /** Members of the present stage. */
        readonly members: {
          readonly healthy: number;
          readonly unhealthy: number;
          readonly pending: number;
          readonly failed: number;
        };
        /** Versions of all members that take part. */
        readonly versions: readonly {
          readonly version: string;
          readonly members: number;
          readonly healthy: number;
        }[];
        /** Unhealthy members; at most 100. */
        readonly problems: readonly {
          readonly member: string;
          readonly problem: string;
        }[];
        /** Devices that take part: those of the present stage, and the versions of all. */
        readonly devices?: {
          readonly healthy: number;
          readonly unhealthy: number;
          readonly pending: number;
          readonly failed: number;
          readonly away: number;
          readonly versions: readonly {
            readonly version: string;
            readonly devices: number;
            readonly healthy: number;
          }[];
          readonly problems: readonly {
            readonly device: string;
            readonly problem: string;
          }[];
          readonly isLearning: boolean;
        };
      }[];
    };
  };
  /** The latest roll-out of a name. */
  readonly "GET /v1/rollouts/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly answer: {
      readonly name: string;
      readonly version: string;
      /** The most frequent other version at the start. */
      readonly from?: string;
      /** `back`: members go back to the version that they had. */
      readonly phase: "running" | "paused" | "complete" | "stopped" | "back";
      /** Why it was stopped or taken back. */
      readonly reason?: string;
      /** Time of the start, in ISO 8601. */
      readonly time: string;
      /** Share of the members in each stage. */
      readonly stages: readonly number[];
      /** Number of the present stage, from 1. 0: the first one has not begun. */
      readonly stage: number;
      /** Share of a stage's members that must be healthy on the new version. */
      readonly healthy: number;
      /** How long they must be healthy. */
      readonly forMs: number;
      /** Fewest members of a stage. */
      readonly atLeast: number;
      /** An aggregate whose mean must not exceed `most`. */
      readonly aggregate?: {
        readonly name: string;
        readonly most: number;
      };
      /** How long a member may fetch and apply the version. */
      readonly applyTimeoutMs?: number;
      /** The new version and the versions of a rollback must be published files. */
      readonly requireFiles?: boolean;
      /** Members and devices that need attention now. */
      readonly findings?: {
        /** Number of all of them. */
        readonly count: number;
        /** At most 20, the most serious first. */
        readonly first: readonly {
          readonly name: string;
          readonly state: "unhealthy" | "stuck" | "failed" | "pending" | "warning";
          readonly text: string;
          readonly isDevice?: boolean;
        }[];
      };
      /** Unhealthy, stuck and failed members and devices at the moment of the stop or rollback. */
      readonly causes?: {
        /** Number of all of them. */
        readonly count: number;
        /** At most 20, the most serious first. */
        readonly first: readonly {
          readonly name: string;
          readonly state: "unhealthy" | "stuck" | "failed" | "pending" | "warning";
          readonly text: string;
          readonly isDevice?: boolean;
        }[];
      };
      /** After a rollback: reachable members and devices that are still on their way back. */
      readonly returning?: number;
      /** Why the roll-out or its rollback may not work as planned. */
      readonly warnings?: readonly string[];
      /** Members of the present stage. */
      readonly members: {
        readonly healthy: number;
        readonly unhealthy: number;
        readonly pending: number;
        readonly failed: number;
      };
      /** Versions of all members that take part. */
      readonly versions: readonly {
        readonly version: string;
        readonly members: number;
        readonly healthy: number;
      }[];
      /** Unhealthy members; at most 100. */
      readonly problems: readonly {
        readonly member: string;
        readonly problem: string;
      }[];
      /** Devices that take part: those of the present stage, and the versions of all. */
      readonly devices?: {
        readonly healthy: number;
        readonly unhealthy: number;
        readonly pending: number;
        readonly failed: number;
        readonly away: number;
        readonly versions: readonly {
          readonly version: string;
          readonly devices: number;
          readonly healthy: number;
        }[];
        readonly problems: readonly {
          readonly device: string;
          readonly problem: string;
        }[];
        readonly isLearning: boolean;
      };
    };
  };
  /** Starts the roll-out of a version. */
  readonly "PUT /v1/rollouts/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      readonly version: string;
      /** Share of the members in each stage, in rising order. */
      readonly stages?: readonly number[];
      /** Share of a stage's members that must be healthy on the new version. */
      readonly healthy?: number;
      /** How long they must be healthy before the next stage begins. */
      readonly forMs?: number;
      /** Fewest members of a stage. */
      readonly atLeast?: number;
      /** An aggregate whose mean must not exceed `most`. */
      readonly aggregate?: {
        readonly name: string;
        readonly most: number;
      };
      /** How long a member may fetch and apply the version, before it counts as unhealthy and its command is ended. */
      readonly applyTimeoutMs?: number;
      /** The new version and the versions of a rollback must be published files. */
      readonly requireFiles?: boolean;
    };
  };
  /** Pauses, resumes, stops or takes back a roll-out. */
  readonly "POST /v1/rollouts/{name}": {
    readonly params: {
      readonly name: string;
    };
    readonly body: {
      readonly change: "pause" | "resume" | "stop" | "back";
    };
  };
  /** Network coordinates of the members that this agent has probed, and the round-trip times from the agent. */
  readonly "GET /v1/coordinates": {
    readonly answer: {
      readonly coordinates: readonly {
        readonly member: string;
        /** Estimated round-trip time: ms. */
        readonly rttMs?: number;
        /** Position in eight dimensions: s. */
        readonly vec: readonly number[];
        /** Time of the access link: s. */
        readonly height: number;
        /** Correction of predicted times: s. */
        readonly adjustment: number;
        /** Estimated relative error. */
        readonly error: number;
      }[];
    };
  };
  /** Estimated round-trip time between two members. */
  readonly "GET /v1/members/{name}/rtt": {
    readonly params: {
      readonly name: string;
    };
    readonly query?: {
      /** The other member. Default: the agent. */
      readonly from?: string;
    };
    readonly answer: {
      /** Estimated round-trip time: ms. */
      readonly rttMs: number;
    };
  };
  /** Fingerprints of the encryption keys, and the number of members that have each. */
  readonly "GET /v1/keys": {
    readonly query?: {
      /** `zone`: the members of the agent's pool. `all`: those of all zones. */
      readonly scope?: "zone" | "all";
    };
    readonly answer: {
      readonly keys: readonly {
        /** First eight hex digits of the SHA-256 of the key's bytes. */
        readonly fingerprint: string;
        /** Number of members that have the key. */
        readonly members: number;
        /** Number of members that encrypt with it. */
        readonly primary: number;
      }[];
      /** Whether every member that was alive has carried out the operation. */
      readonly ok: boolean;
      /** Empty if `ok`. */
      readonly error: string;
      /** Number of members that were alive, the agent included. */
      readonly nodes: number;
      /** Number of members that answered. */
      readonly responses: number;
      /** Number of answers that report a failure. */
      readonly errors: number;
      /** Reasons of failures, and remarks, by member. */
      readonly messages: Readonly<Record<string, string>>;
      /** Members that have not answered. */
      readonly silent: readonly string[];
      /** With the scope `all`: the result of each zone. */
      readonly zones?: readonly {
        readonly zone: string;
        /** Whether every member that was alive has carried out the operation. */
        readonly ok: boolean;
        /** Empty if `ok`. */
        readonly error: string;
        /** Number of members that were alive, the agent included. */
        readonly nodes: number;
        /** Number of members that answered. */
        readonly responses: number;
        /** Number of answers that report a failure. */
        readonly errors: number;
        /** Reasons of failures, and remarks, by member. */
        readonly messages: Readonly<Record<string, string>>;
        /** Members that have not answered. */
        readonly silent: readonly string[];
      }[];
    };
  };
  /** Installs a key on all members, which can then decrypt with it. */
  readonly "POST /v1/keys": {
    readonly query?: {
      /** `zone`: the members of the agent's pool. `all`: those of all zones. */
      readonly scope?: "zone" | "all";
    };
    readonly body: {
      /** 16, 24 or 32 bytes in base64. */
      readonly key: string;
    };
    readonly answer: KeyChange;
  };
  /** Makes an installed key the primary key, with which all members encrypt. */
  readonly "POST /v1/keys/{fingerprint}/use": {
    readonly params: {
      readonly fingerprint: string;
    };
    readonly query?: {
      /** `zone`: the members of the agent's pool. `all`: those of all zones. */
      readonly scope?: "zone" | "all";
    };
    readonly answer: KeyChange;
  };
  /** Removes a key that is not the primary key from all members. */
  readonly "DELETE /v1/keys/{fingerprint}": {
    readonly params: {
      readonly fingerprint: string;
    };
    readonly query?: {
      /** `zone`: the members of the agent's pool. `all`: those of all zones. */
      readonly scope?: "zone" | "all";
    };
    readonly answer: KeyChange;
  };
  /** Counters of the agent since its start, and the lengths of its queues. */
  readonly "GET /v1/stats": {
    readonly answer: {
      /** Lifeguard's local health score: 0 is healthy. */
      readonly healthScore: number;
      /** Broadcasts that wait to be sent. */
      readonly queues: {
        readonly member: number;
        readonly intent: number;
        readonly event: number;
        readonly query: number;
      };
      readonly packets: {
        readonly sent: number;
        readonly received: number;
      };
      /** Bytes of the packets. */
      readonly bytes: {
        readonly sent: number;
        readonly received: number;
      };
      readonly streams: {
        readonly sent: number;
        readonly received: number;
      };
      /** Round-trip times of answered pings, as a histogram. The last bucket has no upper limit. */
      readonly probes: {
        readonly limitsMs: readonly number[];
        readonly counts: readonly number[];
      };
      readonly encrypted: boolean;
      /** Number of dropped messages by reason. */
      readonly drops: Readonly<Record<string, number>>;
    };
  };
  /** The zones that bridges connect with the agent's. */
  readonly "GET /v1/zones": {
    readonly answer: {
      /** The zone of this agent. */
      readonly zone: string;
      /** Its region. Missing if it has none. */
      readonly region?: string;
      /** Whether this agent is a bridge now. */
      readonly isBridge: boolean;
      /** Number of zones that can be reached. */
      readonly zoneCount: number;
      /** Number of living members of these zones. */
      readonly memberCount: number;
      /** These zones; at most 32. */
      readonly zones: readonly {
        readonly name: string;
        readonly members: number;
        readonly region?: string;
      }[];
      /** The regions, with the numbers of their zones and members; at most 16. */
      readonly regions: readonly {
        readonly name: string;
        readonly zones: number;
        readonly members: number;
      }[];
      /** Zones that cannot be reached: all their bridges have failed. */
      readonly lost: readonly string[];
      /** The latest failures in other zones, latest first. */
      readonly failures: readonly {
        readonly zone: string;
        readonly name: string;
        /** In ISO 8601. */
        readonly time: string;
      }[];
      /** The bridges of all zones. Empty if this agent is none. */
      readonly bridges: readonly {
        readonly zone: string;
        readonly name: string;
        readonly address: string;
        readonly port: number;
        readonly isAlive: boolean;
      }[];
    };
  };
  /** The description of these routes in OpenAPI 3.1. */
  readonly "GET /openapi.json": {
    readonly answer: Readonly<Record<string, unknown>>;
  };
}
