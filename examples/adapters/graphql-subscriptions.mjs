// A PubSub for graphql-subscriptions, with one channel for each trigger: `const pubsub = new HearsayPubSub(node)`.
import { PubSubEngine } from "graphql-subscriptions";

export class HearsayPubSub extends PubSubEngine {
  #subscriptions = new Map();
  #lastId = 0;

  constructor(node, onError = console.error) {
    super();
    this.node = node;
    this.onError = onError;
  }

  async publish(trigger, payload) {
    await this.node.channel(`graphql/${trigger}`).publish(payload);
  }

  async subscribe(trigger, onMessage) {
    const messages = this.node.channel(`graphql/${trigger}`).subscribe();
    await messages.ready;
    this.#follow(messages, onMessage).catch(this.onError);
    this.#subscriptions.set(++this.#lastId, messages);
    return this.#lastId;
  }

  unsubscribe(id) {
    this.#subscriptions.get(id)?.close();
    this.#subscriptions.delete(id);
  }

  async #follow(messages, onMessage) {
    for await (const { from, value, missed } of messages) {
      if (missed > 0) this.onError(new Error(`${missed} messages of ${from} are lost`));
      onMessage(value);
    }
  }
}
