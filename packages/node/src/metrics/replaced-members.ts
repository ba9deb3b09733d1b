/**
 * Counts the failed members that newer members have replaced. A failed member stays in the member list for a day, but it is a sign
 * of a partition only until another member has joined in its place.
 */
import type { MeshEvent } from "@hearsay/mesh/types";

export class ReplacedMembers {
  readonly #alive = new Set<string>();
  readonly #failed = new Set<string>();
  /** Places of members that no new member has taken. */
  #vacancies = 0;
  /** True from a minority until all vacancies are filled. Meanwhile a leave opens a vacancy, so visitors and deploys hide no partition. */
  #wasMinority = false;

  get count(): number {
    return Math.max(this.#failed.size - this.#vacancies, 0);
  }

  onEvent(event: MeshEvent): void {
    switch (event.type) {
      case "member-join":
        if (!this.#alive.has(event.member.name)) this.#vacancies--;
        this.#failed.delete(event.member.name);
        this.#alive.add(event.member.name);
        break;
      case "member-failed":
        this.#alive.delete(event.member.name);
        this.#failed.add(event.member.name);
        this.#vacancies++;
        break;
      case "member-leave":
        if (this.#failed.delete(event.member.name)) this.#vacancies--;
        if (this.#alive.delete(event.member.name) && this.#wasMinority) this.#vacancies++;
        break;
      case "member-reap":
        this.#alive.delete(event.member.name);
        if (this.#failed.delete(event.member.name)) this.#vacancies = Math.min(this.#vacancies, this.#failed.size);
        break;
      default:
        return;
    }
    if (this.#vacancies < 0 || this.#failed.size === 0) this.#vacancies = 0;
    this.#wasMinority = this.#vacancies > (this.#wasMinority ? 0 : this.#alive.size);
  }
}
