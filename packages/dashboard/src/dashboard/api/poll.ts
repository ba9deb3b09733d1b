/** The only periodic request of a program's page. It loads the data of all views at once, to stay within the program's rate limits. */
import type { Page } from "@hearsay/agent/http/page-data";

const EVERY_MS = 5000;
/** A frozen member accepts connections, too. The abort closes the connection, so the next poll may reach another member: ms. */
const ANSWER_MS = 6000;

/** All are missing until the first request has ended. */
export interface Polled<T> {
  readonly answer?: T;
  /** The previous answer, for rates. */
  readonly before?: T | undefined;
  /** Why the last request has failed. An earlier answer is then dropped, because it may no longer be true. */
  readonly problem?: string;
}

type Load = (path: string, request: { readonly signal: AbortSignal }) => Promise<Page>;

export class Poll {
  /** The member that the user wants to see. Undefined: the member that has answered last. */
  #chosen: string | undefined;
  latest: Page | undefined;
  results = new Map<string, Polled<unknown>>();
  /** Has a path once for each view that needs it. */
  readonly #paths: string[] = [];
  #due = Promise.resolve();
  /** Ends the wait for the next poll. */
  hurry: () => void = () => {};

  /** Adds a path of the API to the polls. Returns a function that ends this. */
  add(path: string): () => void {
    if (!this.#paths.includes(path)) this.hurry();
    this.#paths.push(path);
    return () => this.#paths.splice(this.#paths.indexOf(path), 1);
  }

  /** Returns a function that ends the choice. */
  choose(member: string | undefined): () => void {
    this.#chosen = member;
    if (member !== undefined) this.hurry();
    return () => (this.#chosen = undefined);
  }

  async next(load: Load, self: string, ending: AbortSignal): Promise<Page> {
    await this.#due;
    this.#due = new Promise((resolve) => {
      this.hurry = resolve;
      setTimeout(resolve, EVERY_MS);
    });
    const paths = [...new Set(this.#paths)];
    const query = new URLSearchParams(paths.map((path) => ["read", path]));
    const member = this.#chosen ?? self;
    if (member !== "") query.set("member", member);
    if (member === this.latest?.self) query.set("after", this.latest.lastEventId);
    const signal = AbortSignal.any([ending, AbortSignal.timeout(ANSWER_MS)]);
    const page = await load(`v1/page?${query}`, { signal });
    const before = (path: string) => (page.isContinued ? this.results.get(path)?.answer : undefined);
    this.results = new Map(paths.map((path, i) => [path, { ...page.results[i], before: before(path) }]));
    this.latest = page;
    return page;
  }
}
