// @ts-check
/** Remote procedure calls in both directions over the IPC channel of a child process. */

/** @typedef {{ id: number, name?: string, value: never }} Message A call, or without `name` its reply. */

/** Serves `handlers`, and returns the function that calls the other side's handlers. A call to an ended process never settles.
 *  @param {NodeJS.EventEmitter & { send?(message: object, onSent: () => void): unknown }} channel
 *  @param {Record<string, (value: never) => unknown>} handlers
 *  @returns {<Result>(name: string, value?: unknown) => Promise<Result>} */
export function callsOver(channel, handlers) {
  /** @type {Map<number, (value: never) => void>} */
  const waiting = new Map();
  let lastId = 0;
  const send = (/** @type {object} */ message) => channel.send?.(message, () => {});
  channel.on("message", async (/** @type {Message} */ { id, name, value }) => {
    if (name) return void send({ id, value: await handlers[name]?.(value) });
    waiting.get(id)?.(value);
    waiting.delete(id);
  });
  return (name, value) =>
    new Promise((resolve) => {
      waiting.set(++lastId, resolve);
      send({ id: lastId, name, value });
    });
}
