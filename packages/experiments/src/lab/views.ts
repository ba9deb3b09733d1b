/** What each member thinks of each other one. */
import { View } from "./model.ts";

export class Views {
  readonly #size: number;
  /** By `observer * size + about`. */
  readonly #views: Uint8Array;
  /** Members whose machine has failed: it is right to hold them dead. */
  readonly #isDead: Uint8Array;
  /** By observer: the number of living members that it suspects, and that it holds dead. */
  readonly #suspects: Uint32Array;
  readonly #dead: Uint32Array;
  /** By member: the number of others that suspect it, and that hold it dead. */
  readonly #suspectedBy: Uint32Array;
  readonly #heldDeadBy: Uint32Array;

  constructor(size: number) {
    this.#size = size;
    this.#views = new Uint8Array(size * size);
    this.#isDead = new Uint8Array(size);
    this.#suspects = new Uint32Array(size);
    this.#dead = new Uint32Array(size);
    this.#suspectedBy = new Uint32Array(size);
    this.#heldDeadBy = new Uint32Array(size);
  }

  of(observer: number, about: number): View {
    return this.#views[observer * this.#size + about] as View;
  }

  set(observer: number, about: number, view: View): void {
    const at = observer * this.#size + about;
    const before = this.#views[at] as View;
    this.#views[at] = view;
    count(this.#suspectedBy, this.#heldDeadBy, about, before, -1);
    count(this.#suspectedBy, this.#heldDeadBy, about, view, 1);
    if (this.#isDead[about] === 1) return;
    count(this.#suspects, this.#dead, observer, before, -1);
    count(this.#suspects, this.#dead, observer, view, 1);
  }

  setDead(about: number, isDead: boolean): void {
    if (isDead === (this.#isDead[about] === 1)) return;
    this.#isDead[about] = isDead ? 1 : 0;
    for (let observer = 0; observer < this.#size; observer++) {
      count(this.#suspects, this.#dead, observer, this.of(observer, about), isDead ? -1 : 1);
    }
  }

  /** The worst view that a member has of any living one. */
  worstBy(observer: number): View {
    return worst(this.#suspects[observer]!, this.#dead[observer]!);
  }

  /** Whether a member holds dead a living one for which `test` is true. */
  holdsDead(observer: number, test: (about: number) => boolean): boolean {
    const views = this.#views.subarray(observer * this.#size, (observer + 1) * this.#size);
    for (let about = views.indexOf(View.dead); about >= 0; about = views.indexOf(View.dead, about + 1)) {
      if (this.#isDead[about] === 0 && test(about)) return true;
    }
    return false;
  }

  /** The worst view that any other member has of this one. */
  worstOf(about: number): View {
    return worst(this.#suspectedBy[about]!, this.#heldDeadBy[about]!);
  }
}

function count(suspects: Uint32Array, dead: Uint32Array, member: number, view: View, change: number): void {
  if (view === View.suspect) suspects[member]! += change;
  else if (view === View.dead) dead[member]! += change;
}

function worst(suspects: number, dead: number): View {
  return dead > 0 ? View.dead : suspects > 0 ? View.suspect : View.alive;
}
