/** Loads the members from the agent and follows its events. Connects again whenever the agent was away or the page was hidden. */
import { type Api, ApiError } from "../api/client.ts";
import type { Poll } from "../api/poll.ts";
import type { Member, MemberChange, Query, UserEvent } from "../api/types.ts";
import type { Pool } from "./pool.ts";

export type LinkState =
  | { readonly type: "connecting" | "live" }
  /** The agent does not answer. */
  | { readonly type: "lost"; readonly since: Date; readonly problem: string }
  /** The agent wants a token. */
  | { readonly type: "locked"; readonly isWrong: boolean };

/** Reason for ending a stream. */
const HIDDEN = "hidden";
/** A frozen agent keeps its stream open. So the page asks it at this interval, and gives up after two missing answers: ms. */
const CHECK_MS = 2000;
/** The bounds of the exponential backoff after a lost stream: ms. The page can notice a returned agent late by the second. */
const FIRST_RETRY_MS = 500;
const LAST_RETRY_MS = 5000;
/**
 * Time between two loads of the whole list, for the few changes without an event: ms, and ms for each member. A longer list is loaded
 * less often, which bounds the traffic.
 */
const RELOAD_MS = 20_000;
const RELOAD_MS_PER_MEMBER = 10;

export class Link {
  state: LinkState = { type: "connecting" };
  onChange: () => void = () => {};
  readonly #api: Api;
  readonly #pool: Pool;
  #lastEventId: string | undefined;
  #wake: () => void = () => {};

  constructor(api: Api, pool: Pool) {
    this.#api = api;
    this.#pool = pool;
  }

  /** Never resolves. */
  async run(): Promise<void> {
    const { poll } = this.#api;
    let retryMs = FIRST_RETRY_MS;
    // A browser opens only six connections to a server, for all tabs together. So the stream ends when the page is hidden, and
    // when the list cannot be loaded.
    let ending = new AbortController();
    let onShown = () => {};
    document.addEventListener("visibilitychange", () => (document.hidden ? ending.abort(HIDDEN) : onShown()));
    while (true) {
      while (document.hidden) await new Promise<void>((resolve) => (onShown = resolve));
      ending = new AbortController();
      let problem = "the agent has stopped, or cannot be reached";
      try {
        if (poll) await this.#followProgram(poll, ending.signal);
        else await this.#follow(ending, () => (retryMs = FIRST_RETRY_MS)).finally(() => ending.abort());
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        // A program may guard the page with a login of its own.
        if (error.status === 401 && (!poll || error.code.startsWith("TOKEN_"))) {
          this.#set({ type: "locked", isWrong: error.code === "TOKEN_WRONG" });
          await new Promise<void>((resolve) => (this.#wake = resolve));
          continue;
        }
        problem = poll ? error.message.replace("agent", "program") : error.message;
      }
      if (ending.signal.reason === HIDDEN) {
        if (this.state.type === "live") this.#set({ type: "connecting" });
        poll?.hurry();
        continue;
      }
      this.#lose(problem);
      // A poll waits for its own interval.
      if (!poll) await new Promise((resolve) => setTimeout(resolve, retryMs));
      retryMs = Math.min(2 * retryMs, LAST_RETRY_MS);
    }
  }

  /** Connects with this token. */
  unlock(token: string): void {
    this.#api.token = token;
    this.#set({ type: "connecting" });
    this.#api.poll?.hurry();
    this.#wake();
  }

  async #follow(ending: AbortController, connected: () => void): Promise<void> {
    const api = this.#api;
    const pool = this.#pool;
    const { signal } = ending;
    // The stream first: no change between the list and the first event is lost.
    const resumed = this.#lastEventId;
    const events = await api.stream("v1/events", { lastEventId: resumed ?? "0", signal });
    const [{ members }, { name }] = await Promise.all([
      api.json<{ members: Member[] }>("v1/members"),
      api.json<Member>("v1/self"),
    ]);
    const loadedAt = Date.now() + api.clockOffsetMs;
    pool.self = name;
    pool.replace(members);
    connected();
    this.#set({ type: "live" });
    const reload = setInterval(() => void this.#reload(), RELOAD_MS + RELOAD_MS_PER_MEMBER * members.length);
    let unanswered = 0;
    const check = setInterval(() => {
      if (++unanswered > 2) ending.abort();
      else
        api.json("v1/self", { signal }).then(
          () => (unanswered = 0),
          () => {},
        );
    }, CHECK_MS);
    try {
      for await (const { id, type, data } of events) {
        if (type === "missed") {
          // The first connection has no earlier events to miss.
          if (resumed !== undefined) this.#missed((data as { reason: string }).reason);
        } else if (type === "user-event") pool.userEvent(data as UserEvent);
        else if (type === "query") pool.query(data as Query);
        else if (type.startsWith("member-")) {
          const change = data as MemberChange;
          pool.memberEvent(type, change, Date.parse(change.time) < loadedAt);
        }
        if (id !== undefined) this.#lastEventId = id;
      }
    } finally {
      clearInterval(reload);
      clearInterval(check);
    }
  }

  /** Ends only with an error. */
  async #followProgram(poll: Poll, signal: AbortSignal): Promise<void> {
    const pool = this.#pool;
    while (true) {
      const { self, members, events, isContinued } = await poll.next(this.#api.json.bind(this.#api), pool.self, signal);
      pool.self = self;
      if (!isContinued) pool.events = [];
      for (const event of events) pool.memberEvent(event.type, event as MemberChange, !isContinued);
      pool.replace(members as Member[]);
      this.#set({ type: "live" });
    }
  }

  async #reload(): Promise<void> {
    const answer = await this.#api.json<{ members: Member[] }>("v1/members").catch(() => undefined);
    if (answer !== undefined && this.state.type === "live") this.#pool.replace(answer.members);
  }

  #missed(reason: string): void {
    const time = new Date(Date.now() + this.#api.clockOffsetMs);
    this.#pool.notice(time, reason.includes("restarted") ? "The agent was restarted." : `Missed ${reason}.`);
  }

  #lose(problem: string): void {
    const since = this.state.type === "lost" ? this.state.since : new Date();
    this.#set({ type: "lost", since, problem });
  }

  #set(state: LinkState): void {
    this.state = state;
    this.onChange();
  }
}
