/** Broadcasts of which this node has only an announcement. It requests each of them from the announcers in turn (graft). */

/** Requests to each member that has announced a broadcast. Further announcements follow. */
const graftsPerMember = 2;
/** Members that are remembered for each missing broadcast. */
const mostAnnouncers = 4;
const mostMissing = 4096;

export class MissingBroadcasts {
  /** Time of the next request: ms. */
  graftAt = Number.POSITIVE_INFINITY;
  readonly #byId = new Map<number, { readonly announcers: string[]; grafts: number; at: number }>();

  /** @param graftAt when to request the broadcast */
  onAnnounced(id: number, by: string, graftAt: number): void {
    if (!this.#byId.has(id) && this.#byId.size >= mostMissing) return;
    const missing = this.#byId.get(id) ?? { announcers: [], grafts: 0, at: graftAt };
    this.#byId.set(id, missing);
    if (missing.grafts === 0) missing.at = Math.min(missing.at, graftAt);
    if (missing.announcers.length < mostAnnouncers && !missing.announcers.includes(by)) missing.announcers.push(by);
    this.graftAt = Math.min(this.graftAt, missing.at);
  }

  /** The broadcast has arrived. Returns the members that have announced it. */
  onArrived(id: number): readonly string[] {
    const announcers = this.#byId.get(id)?.announcers ?? [];
    this.#byId.delete(id);
    return announcers;
  }

  /** Makes the requests that are due. The next ones follow after `retryMs`. */
  graft(now: number, retryMs: number, request: (member: string, id: number) => void): void {
    this.graftAt = Number.POSITIVE_INFINITY;
    for (const [id, missing] of this.#byId) {
      if (missing.at <= now) {
        if (missing.grafts === graftsPerMember * missing.announcers.length) {
          this.#byId.delete(id);
          continue;
        }
        missing.at = now + retryMs;
        request(missing.announcers[missing.grafts++ % missing.announcers.length]!, id);
      }
      this.graftAt = Math.min(this.graftAt, missing.at);
    }
  }
}
