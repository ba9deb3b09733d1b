/** The command description of `hearsay agent`. It has the settings' flags, and two flags for configuration files. */
import { loadParts, type Program } from "../../agent/feature.ts";
import type { Groups } from "../groups.ts";
import type { CommandSpec, FlagSpec } from "../spec.ts";

async function agentFlags(program: Program): Promise<readonly FlagSpec[]> {
  const { settingTable } = await import("../../config/config.ts");
  const { isRepeatable, isSecret } = await import("../../config/settings.ts");
  return settingTable(await loadParts(program)).entries.flatMap(([, setting]): FlagSpec[] => {
    if (setting.flag === undefined) return [];
    const [name, value] = setting.flag;
    const flag = {
      name,
      value,
      repeatable: isRepeatable(setting),
      choices: setting.choices,
      isSecret: isSecret(setting),
      help: setting.help,
    };
    return name === "log-level" ? [...fileFlags, flag] : [flag];
  });
}

const fileFlags: readonly FlagSpec[] = [
  {
    name: "config-file",
    value: "FILE",
    repeatable: true,
    help: "JSON file with settings. May be repeated; later files take precedence.",
  },
  {
    name: "config-dir",
    value: "DIR",
    repeatable: true,
    help: "Directory with settings: all its *.json files, in the order of their names. May be repeated.",
  },
];

export const agentSpec = (program: Program, flagGroups: Groups): CommandSpec => ({
  name: "agent",
  summary: "Runs an agent",
  about: `Runs a member of the pool until it is stopped. Ctrl-C leaves the pool gracefully; a second Ctrl-C stops the
agent at once. On SIGHUP the agent reads its files again and applies changes of the log level, event
handlers, tags and leave switches. Every setting can also be in a configuration file. Flags take precedence.

Without a key, the agent needs a loopback address, such as -bind=127.0.0.1, and admits only the processes
of its account. For other machines, put a key from "hearsay keygen" into HEARSAY_ENCRYPT_KEY.

An event handler is [FILTER=]COMMAND. For each event, /bin/sh runs the command. Its environment contains
SERF_EVENT, SERF_SELF_NAME, SERF_TAG_..., SERF_RPC_AUTH and more. Its input is the list of members or the
payload. Its output is the answer to a query.

FILTER is a comma-separated list of member-join, member-leave, member-failed, member-update, member-reap,
user, user:NAME, query, query:NAME and *. The default is *, all events. FILTER ends at the first "="
outside a tag filter in brackets. A member event can be limited to members with certain tags, by regular
expressions that match the whole value: 'member-join[role=web][dc=eu-.*]=COMMAND'.`,
  flags: [],
  loadFlags: () => agentFlags(program),
  flagGroups,
  meantBy: (word) => (word.endsWith(".json") ? `-config-file=${word}` : undefined),
  load: async () => ({ run: async (call) => (await import("../commands/agent.ts")).run(call, program) }),
});
