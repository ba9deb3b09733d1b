// An mqemitter whose messages reach the emitters of all members, for Aedes or Mercurius: `const mq = createEmitter(node)`.
import { deserialize, serialize } from "node:v8";
import mqemitter from "mqemitter";

export function createEmitter(node, { name = "mqemitter", onError = console.error, ...options } = {}) {
  const mq = mqemitter(options);
  const channel = node.channel(name);
  const messages = channel.subscribe({ self: false });
  const [emit, close] = [mq.emit.bind(mq), mq.close.bind(mq)];

  async function follow() {
    for await (const { from, value, missed } of messages) {
      if (missed > 0) onError(new Error(`${missed} messages of ${from} are lost`));
      try {
        emit(deserialize(value));
      } catch (error) {
        onError(error);
      }
    }
  }
  follow().catch(onError);

  // Calls `done` when the listeners of this process have run, and another subscribing member has the message.
  mq.emit = (message, done = (error) => error && !mq.closed && onError(error)) => {
    if (mq.closed) return emit(message, done);
    const published = channel.publish(serialize(message)); // serialize keeps Buffers
    const delivered = new Promise((resolve) => emit(message, resolve));
    Promise.all([published, delivered]).then(() => done(), done);
    return mq;
  };
  mq.close = (done) => {
    messages.close();
    return close(done);
  };
  return mq;
}
