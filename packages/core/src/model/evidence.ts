/**
 * Evidence: observations that explain why a member is suspect, dead or alive. `evidence-log.ts` keeps the latest ones of each
 * member.
 */

/**
 * Why a verdict waits: the pool's lag, this node's own stalls, its unread packets, its recent start in a lagging pool, or its slow
 * join among many joiners.
 */
export type WaitCause = "lag" | "stall" | "unread" | "newcomer" | "rush";

/** One observation. `at` is monotonic ms; drivers convert it to wall-clock time. */
export type Evidence = { readonly at: number; readonly incarnation: number } & (
  | {
      /** This node's direct ping was not acked in time, or was acked late. */
      readonly type: "ping-sent" | "ping-unanswered" | "ack";
      readonly seqNo: number;
      /** ms since the ping was sent. */
      readonly elapsedMs: number;
      /** Why the system refused to send the ping. */
      readonly sendError?: string;
    }
  | {
      /**
       * An indirect ping: the request to a relay, the relay's nack (it got no ack from the member), or the ack that it passed
       * on.
       */
      readonly type: "indirect-ping-sent" | "indirect-nack" | "indirect-ack";
      readonly seqNo: number;
      /** Name of the relay; "" if an ack or nack came from an unknown address. */
      readonly via: string;
      readonly elapsedMs: number;
    }
  | {
      /** The ping over TCP. */
      readonly type: "stream-ping-failed" | "stream-ping-ack";
      readonly reason: string;
      readonly elapsedMs: number;
    }
  | {
      /** A probe ended without an ack, so this node suspects the member. */
      readonly type: "probe-failed";
      readonly seqNo: number;
      readonly elapsedMs: number;
      readonly nacksExpected: number;
      readonly nacksReceived: number;
      /** This node's health score at that time. Above 0, this node itself may be slow. */
      readonly healthScore: number;
    }
  | {
      /** The phi accrual failure detector suspects the member, because its heartbeats are missing. */
      readonly type: "silent";
      readonly phi: number;
      /** ms since its last heartbeat. */
      readonly silentMs: number;
    }
  | {
      /** Its host refuses connections to its port, where it accepted them before. */
      readonly type: "refused";
      /** Names of the members whose connections were refused, separated by ", ". */
      readonly observers: string;
    }
  | {
      /** Its host has answered neither pings nor connections (`hostGraceMs`). */
      readonly type: "host-silent";
      /** Names of the observers, separated by ", ". */
      readonly observers: string;
      /** Length of the silence at the first observer: ms. */
      readonly silentMs: number;
    }
  | {
      /** Several observers do not reach the member (cut detector). */
      readonly type: "unreachable";
      /** Names of the observers, separated by ", ". */
      readonly observers: string;
    }
  | {
      /** A member suspects it first (`suspected`), or confirms the suspicion. `from` is the suspector. */
      readonly type: "suspected" | "confirmed";
      readonly from: string;
      /** ms until it is declared dead unless it refutes. */
      readonly remainingMs: number;
      readonly confirmations: number;
      readonly confirmationsWanted: number;
    }
  | {
      /** Declared dead: by this node's suspicion timeout (`from` is the local name), or by the member `from`. */
      readonly type: "dead";
      readonly from: string;
      /** Length of the suspicion at this node: ms; -1 if there was none. */
      readonly suspectedForMs: number;
    }
  | { readonly type: "left" | "alive" | "joined" | "refuted"; readonly from: string }
  /** Follows `left`: this node has excluded the member, because its key was revoked. */
  | { readonly type: "revoked" }
  | {
      /** Another address claims the name: refused (`conflict`) or accepted (`moved`). */
      readonly type: "conflict" | "moved";
      readonly address: string;
      readonly port: number;
    }
  | {
      /** A timeout has passed, but the member's silence proves nothing yet. */
      readonly type: "waited";
      readonly cause: WaitCause;
      /** The pool's lag at that time. */
      readonly lagMs: number;
      /** Names of the members behind the lag, separated by ", ": one or two peers, or this node after its own stall. */
      readonly lateMembers?: string;
    }
  | {
      /** This process did not run for `lateMs`. Acks that were missing in this time prove nothing. */
      readonly type: "stalled";
      readonly lateMs: number;
    }
);

export type EvidenceType = Evidence["type"];
