/** The methods of `EventEmitter` from `node:events`, typed by the events of a node. */

/**
 * The methods of `EventEmitter` from `node:events`, with typed events.
 * @typeParam Events argument lists by event name
 */
export interface TypedEmitter<Events extends { [K in keyof Events]: unknown[] }> {
  on<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  once<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  off<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  addListener<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  removeListener<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  removeAllListeners(event?: keyof Events): this;
  prependListener<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  prependOnceListener<K extends keyof Events>(event: K, listener: (...args: Events[K]) => void): this;
  /** Calls the listeners of an event, for tests of a program. An exception of a listener surfaces as an uncaught exception. */
  emit<K extends keyof Events>(event: K, ...args: Events[K]): boolean;
  listenerCount(event: keyof Events): number;
  // biome-ignore lint/complexity/noBannedTypes: as declared by Node.js
  listeners(event: keyof Events): Function[];
  // biome-ignore lint/complexity/noBannedTypes: as declared by Node.js
  rawListeners(event: keyof Events): Function[];
  eventNames(): (string | symbol)[];
  setMaxListeners(count: number): this;
  getMaxListeners(): number;
}
