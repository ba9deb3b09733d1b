/** Descriptions of the commands for signed claims. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT, family } from "@hearsay/agent/cli/specs/shared";

const IDENTITY_SPEC: CommandSpec = family(
  "identity",
  [
    {
      name: "identity init",
      args: "FILE",
      summary: "Makes an identity file",
      about: `Makes a file with a new key pair, for a member (-identity-file) or for the authority of a pool, and prints the
public key. Agents also make their file themselves.`,
      flags: [],
      load: async () => ({ run: (await import("./identity.ts")).init }),
    },
    {
      name: "identity show",
      args: "[FILE]",
      summary: "Shows the keys that an agent knows, or a file's key",
      about: `Shows the agent's own key, its ticket and its authority, the revoked keys, and the key of each member with the
reason why the name has it. With FILE: prints the public key in an identity file, and needs no agent.`,
      flags: [FORMAT, ...RPC_FLAGS],
      load: async () => ({ run: (await import("./identity-agent.ts")).show }),
    },
    {
      name: "identity issue",
      args: "NAME KEY",
      summary: "Admits a member to a pool with an authority",
      about: `Prints a ticket with which the authority of a pool grants a name to a public key. Give it to the member as
admission_ticket. A later ticket for another key replaces it.`,
      flags: [
        { name: "authority", value: "FILE", help: "Identity file of the authority. Needed." },
        { name: "valid", value: "DURATION", help: "How long members accept the ticket. Default 720h." },
      ],
      load: async () => ({ run: (await import("./identity.ts")).issue }),
    },
    {
      name: "identity revoke",
      args: "KEY",
      summary: "Excludes a key from the pool, for good",
      about: `Revokes a public key, such as a stolen identity file's key. The agent passes the revocation on to all
members that know the authority. In the mode enforce they declare the member with this key left, and refuse
it from then on. On a machine without an agent, -print prints the revocation. Give that text in place of KEY,
without -authority, to any agent of the pool.`,
      flags: [
        { name: "authority", value: "FILE", help: "Identity file of the authority." },
        { name: "print", help: "Print the revocation, and contact no agent." },
        ...RPC_FLAGS,
      ],
      load: async () => ({ run: (await import("./identity-agent.ts")).revoke }),
    },
    {
      name: "identity forget",
      args: "NAME",
      summary: "Releases the name of a member that has lost its key",
      about: `Releases the name of a member that is gone, so that it can return with a new key. Each agent decides for
itself: run the command on all of them. In a pool with an authority, -authority revokes the lost key on all
members at once.`,
      flags: [
        { name: "authority", value: "FILE", help: "Identity file of the authority. Revoke the key of this name." },
        ...RPC_FLAGS,
      ],
      load: async () => ({ run: (await import("./identity-agent.ts")).forget }),
    },
  ],
  {
    summary: "Manages the keys of signed claims",
    about: "Makes, shows and revokes the keys with which members sign their claims, and admits members to a pool.",
  },
);

export const identity: AgentFeature = {
  commands: [IDENTITY_SPEC],
  agent: () => import("../agent/part.ts"),
  operations: async () => (await import("../operations.ts")).IDENTITY_OPERATIONS,
};
