/** The service at the gossip port in a node. The machine passes each exchange to the main thread, which has the answers. */

import { historyMethod } from "@hearsay/node/members/history";
import { checkFlag } from "@hearsay/node/options/call-checks";
import type { Feature, Host, Service } from "@hearsay/node/port/feature";
import { gossipPortMethod } from "../operations.ts";
import { type ExchangeEvent, MemberGreetings, TerminalStreams } from "../protocol/extension.ts";
import { GossipPort, type PortCalls, type WithRemoteCommands } from "./gossip-port.ts";

export interface TerminalOptions {
  /**
   * Answer [commands](../../../../../docs/production/commands.md) such as `hearsay status` at the gossip port, for holders of the
   * pool's key. Default true.
   */
  readonly remoteCommands?: boolean;
}

function serviceOf({ scope, post }: Host): Service & PortCalls {
  /** Ends each open greeting. */
  const greetings = new Set<(reply: Uint8Array | undefined) => void>();
  return {
    onEvent(event: ExchangeEvent) {
      if (event.type === "terminal-exchange") post(event, event.bytes.length);
    },
    answer: async (id, reply) => scope.run(TerminalStreams, (streams) => streams.answer(id, reply)),
    greet: (to, request, timeoutMs) =>
      new Promise((resolve) => {
        const end = (reply: Uint8Array | undefined) => {
          greetings.delete(end);
          resolve(reply);
        };
        scope.run(MemberGreetings, (machine) => machine.greet(to, request, timeoutMs, end));
        greetings.add(end);
      }),
    stop() {
      for (const end of greetings) end(undefined);
    },
  };
}

export const terminalsFeature: Feature<Service & PortCalls, PortCalls> = {
  name: "terminals",
  options: ["remoteCommands"],
  settings({ remoteCommands = true }: TerminalOptions): WithRemoteCommands {
    checkFlag("remoteCommands", remoteCommands);
    return { remoteCommands };
  },
  extensions: ({ isExtended }) =>
    isExtended ? [(scope) => new TerminalStreams(scope), (scope) => new MemberGreetings(scope)] : [],
  open: serviceOf,
  api(host, calls) {
    const port = new GossipPort(host, calls);
    return {
      members: { [gossipPortMethod]: () => port, [historyMethod]: () => port.history },
      // The node may close before the reply.
      onMessage: (exchange) => void port.onExchange(exchange as ExchangeEvent).catch(() => {}),
      end: () => port.close(),
    };
  },
};
