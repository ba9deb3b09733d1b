/**
 * Keeps the page of a program with one member, although a balancer or `node:cluster` spreads the requests over several. Each request
 * and each answer names its member. Another member answers without data and closes the connection, and the page asks again.
 */

const HEADER = "hearsay-member";
/** A random choice among ten members misses one of them in 0.2 % of the requests. */
const MAX_ATTEMPTS = 60;
/** A frozen member accepts connections, too. An attempt without an answer ends after this time: ms. */
const ANSWER_MS = 3000;
const MAX_UNANSWERED = 2;

export class MemberPin {
  /** Undefined until a member has answered. */
  name: string | undefined;

  constructor(name: string | undefined) {
    this.name = name;
  }

  /** The member's answer, or an error of a server in front of it. Undefined if only other members answer. Rejects as `fetch` does. */
  async fetch(path: string, request: RequestInit): Promise<Response | undefined> {
    for (let attempt = 0, unanswered = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const late = new AbortController();
      const timer = setTimeout(() => late.abort(), ANSWER_MS);
      try {
        const response = await fetch(path, {
          ...request,
          headers: { ...request.headers, ...(this.name !== undefined && { [HEADER]: encodeURIComponent(this.name) }) },
          signal: request.signal ? AbortSignal.any([request.signal, late.signal]) : late.signal,
          // With its cache, a browser sends equal requests one after another.
          cache: "no-store",
        });
        const from = response.headers.get(HEADER);
        if (from === null && !response.ok) return response;
        // A proxy that removes the header would let the page mix members.
        if (from === null) return undefined;
        this.name ??= decodeURIComponent(from);
        if (decodeURIComponent(from) === this.name) return response;
      } catch (error) {
        if (!late.signal.aborted || ++unanswered >= MAX_UNANSWERED) throw error;
      } finally {
        clearTimeout(timer);
      }
    }
    return undefined;
  }
}
