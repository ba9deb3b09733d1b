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

  // Calls `done` when the listeners of this process have run. It does not wait for other members: a lost host would stall all clients.
  mq.emit = (message, done) => {
    if (!mq.closed) channel.publish(serialize(message)).catch((error) => mq.closed || onError(error)); // serialize keeps Buffers
    return emit(message, done);
  };
  mq.close = (done) => {
    messages.close();
    return close(done);
  };
  return mq;
}
