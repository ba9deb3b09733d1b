/** The messages of one frame. A picture shows a limited number: a random sample, in which news comes before pings. */
import { Content } from "@hearsay/experiments/lab/index";

const most = 160;
const mostChecks = 80;

/** A uniform sample of a sequence, in random order: the inside-out shuffle of Fisher and Yates, cut off at its size. */
class Sample {
  readonly items: (readonly number[])[] = [];
  #seen = 0;

  add(item: readonly number[]): void {
    const place = Math.floor(Math.random() * ++this.#seen);
    if (this.#seen <= most) this.items.push(this.items[place] ?? item);
    if (place < most) this.items[place] = item;
  }
}

export class MessageLog {
  #news = new Sample();
  #checks = new Sample();

  add(from: number, to: number, content: Content, sentAt: number, arrivesAt: number | undefined): void {
    (content === Content.check ? this.#checks : this.#news).add([from, to, content, sentAt, arrivesAt ?? Number.NaN]);
  }

  /** Returns the messages since the last call. */
  take(): Float64Array {
    const taken = [...this.#news.items, ...this.#checks.items.slice(0, mostChecks)].slice(0, most);
    [this.#news, this.#checks] = [new Sample(), new Sample()];
    return Float64Array.from(taken.flat());
  }
}
