/**
 * The RPC commands of every agent: Serf's (`ipc.go`), and Hearsay's own `debug`, `health`, `metrics` and `why`, to which a Serf agent
 * answers `Unsupported command`. Each entry says whether a body follows the request header, and runs the command.
 */

import { historyOf } from "@hearsay/node/members/history";
import { MEMBER_KINDS } from "../../agent-event.ts";
import { parseLogLevel } from "../../log/level.ts";
import type { Answer } from "../messages/answer.ts";
import { coordinateBody } from "../messages/coordinate-messages.ts";
import { filesBody, healthBody } from "../messages/diagnosis-messages.ts";
import { RPC_ERRORS, serfText, type Translations } from "../messages/errors.ts";
import {
  decodeFilter,
  decodeForceLeave,
  decodeHandshake,
  decodeJoin,
  decodeMetrics,
  decodeStop,
  decodeTags,
  decodeText,
  IPC_VERSION,
  memberBody,
} from "../messages/messages.ts";
import { explanationBody } from "../messages/why.ts";
import { MAX_STREAMS } from "../streams/client-streams.ts";
import { EventFilter } from "../streams/event-filter.ts";
import type { Command } from "./command.ts";
import { EVENT_COMMANDS } from "./event-commands.ts";
import { joinErrorText } from "./join-error.ts";
import { KEY_COMMANDS } from "./key-commands.ts";
import { filterMembers } from "./member-filter.ts";

const OK: Answer = {};

export const COMMANDS: ReadonlyMap<string, Command> = new Map<string, Command>([
  [
    "handshake",
    {
      hasBody: true,
      open: "handshake",
      run(session, body) {
        if (decodeHandshake(body).version !== IPC_VERSION) return { error: RPC_ERRORS.unsupportedVersion };
        if (session.handshaken) return { error: RPC_ERRORS.duplicateHandshake };
        session.handshaken = true;
        return OK;
      },
    },
  ],
  [
    "auth",
    {
      hasBody: true,
      open: "auth",
      run(session, body) {
        return session.authenticate(decodeText(body, "AuthKey")) ? OK : { error: RPC_ERRORS.invalidAuthToken };
      },
    },
  ],
  [
    "members",
    {
      hasBody: false,
      run: async ({ host }) => ({ body: { Members: (await historyOf(host.node).members()).map(memberBody) } }),
    },
  ],
  [
    "members-filtered",
    {
      hasBody: true,
      async run({ host }, body) {
        const members = await filterMembers(await historyOf(host.node).members(), decodeFilter(body));
        return { body: { Members: members.map(memberBody) } };
      },
    },
  ],
  [
    "join",
    {
      hasBody: true,
      async run({ host }, body) {
        const { existing, replay } = decodeJoin(body);
        try {
          const { contacted, failures } = await host.join(existing, replay);
          // Success if any address answered, or if the list of addresses was empty.
          const error = contacted === 0 && failures.length > 0 ? joinErrorText(failures) : "";
          return { error, body: { Num: contacted } };
        } catch (error) {
          const words = { LEFT: RPC_ERRORS.joinAfterLeave, CLOSED: RPC_ERRORS.joinAfterLeave };
          return { error: serfText(error, words), body: { Num: 0 } };
        }
      },
    },
  ],
  [
    "force-leave",
    {
      hasBody: true,
      async run({ host }, body) {
        const { node, prune } = decodeForceLeave(body);
        return attempt(() => host.forceLeave(node, prune), { TIMED_OUT: RPC_ERRORS.forceLeaveTimeout });
      },
    },
  ],
  [
    "leave",
    {
      hasBody: false,
      async run({ host }) {
        const answer = await attempt(() => host.leave());
        return answer.error === undefined ? { close: true, after: () => host.afterLeave() } : answer;
      },
    },
  ],
  [
    "tags",
    {
      hasBody: true,
      run({ host }, body) {
        const { set, remove } = decodeTags(body);
        return attempt(() => host.changeTags(set, remove), {
          TIMED_OUT: RPC_ERRORS.tagsTimeout,
          TAGS_TOO_LARGE: RPC_ERRORS.tagsTooLarge,
        });
      },
    },
  ],
  ["stats", { hasBody: false, run: ({ host }) => ({ body: host.stats() }) }],
  ["debug", { hasBody: false, run: async ({ host }) => ({ body: filesBody(await host.debugFiles()) }) }],
  ["health", { hasBody: false, run: ({ host }) => ({ body: healthBody(host.health()) }) }],
  [
    "metrics",
    {
      hasBody: true,
      run: async ({ host }, body) => ({ body: { Text: await host.metrics(decodeMetrics(body)) } }),
    },
  ],
  [
    "why",
    {
      hasBody: true,
      async run({ host }, body) {
        const name = decodeText(body, "Node");
        const explanation = await historyOf(host.node).why(name);
        return explanation === undefined
          ? { error: `no current or former member is named "${name}"` }
          : { body: explanationBody(explanation) };
      },
    },
  ],
  [
    "stream",
    {
      hasBody: true,
      run(session, body, seq) {
        const filter = EventFilter.parse(decodeText(body, "Type"));
        if (filter === undefined) return { error: RPC_ERRORS.invalidFilter };
        if (session.streams.has(seq) || session.watches.has(seq)) return { error: RPC_ERRORS.streamExists };
        if (session.streams.size >= MAX_STREAMS) {
          return { error: `too many concurrent streams: ${MAX_STREAMS} are open on this connection` };
        }
        if (MEMBER_KINDS.some((kind) => filter.wants(kind, ""))) session.host.wantMembers();
        return { after: () => session.streams.open(seq, filter) };
      },
    },
  ],
  [
    "monitor",
    {
      hasBody: true,
      run(session, body, seq) {
        const text = decodeText(body, "LogLevel").toUpperCase();
        const level = parseLogLevel(text);
        if (level === undefined) return { error: `Unknown log level: ${text}` };
        if (session.streams.hasMonitor) return { error: RPC_ERRORS.monitorExists };
        return { after: () => session.streams.openMonitor(seq, level, session.host.logBuffer) };
      },
    },
  ],
  [
    "stop",
    {
      hasBody: true,
      run(session, body) {
        session.stop(decodeStop(body));
        return OK;
      },
    },
  ],
  [
    "get-coordinate",
    {
      hasBody: true,
      run: ({ host }, body) => ({ body: coordinateBody(host.node.coordinate(decodeText(body, "Node"))) }),
    },
  ],
  ...EVENT_COMMANDS,
  ...KEY_COMMANDS,
]);

/** Runs a command. An error becomes the error of the answer, in Serf's words if Serf has the same error. */
async function attempt(run: () => Promise<void>, translations: Translations = {}): Promise<Answer> {
  try {
    await run();
    return OK;
  } catch (error) {
    return { error: serfText(error, translations) };
  }
}
