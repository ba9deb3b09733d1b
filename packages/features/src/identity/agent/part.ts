/** Signed claims in an agent: their settings, and the number of proven members in `stats`. */
import type { AgentPart } from "@hearsay/agent/agent/feature";
import type { AgentConfig, Values } from "@hearsay/agent/config/config";
import { settingsFor } from "@hearsay/agent/config/settings";
import type { IdentityOptions } from "../node/identity-api.ts";

const { choice, list, pairs, onOff, text } = settingsFor<IdentityOptions>();
const settings = {
  signedClaims: choice("signed_claims", ["off", "observe", "enforce"], "off", {
    flag: ["signed-claims", "MODE"],
    option: "signedClaims",
    help: "Let only a member itself change its status, address and tags: off (the default), observe or enforce. Give -identity-file as well.",
  }),
  identityFile: text("identity_file", undefined, {
    flag: ["identity-file", "FILE"],
    option: "identityFile",
    help: "Key pair with which this agent signs its claims. The agent creates the file if it is missing.",
  }),
  memberKeys: pairs("member_keys", {
    option: "memberKeys",
    reloads: true,
    help: "Public keys by member name. No other key may use these names.",
  }),
  authorityKey: text("authority_key", undefined, {
    option: "authorityKey",
    help: "Public key of the authority that admits members by tickets.",
  }),
  admissionTicket: text("admission_ticket", undefined, {
    option: "admissionTicket",
    help: "Ticket of this agent, see identity issue.",
  }),
  revokedKeys: list("revoked_keys", [], {
    option: "revokedKeys",
    reloads: true,
    help: "Public keys that no member may use.",
  }),
  listedMembersOnly: onOff("listed_members_only", false, {
    option: "listedMembersOnly",
    help: "Refuse members that are not in member_keys or unsigned_members.",
  }),
  unsignedMembers: list("unsigned_members", [], {
    option: "unsignedMembers",
    reloads: true,
    help: "Names of members that sign nothing, such as Serf agents.",
  }),
};

export type IdentityConfig = AgentConfig & Values<typeof settings> & { readonly state: boolean };

export const part: AgentPart<IdentityConfig> = {
  settings,
  contradictions: ({ state, signedClaims }) => [
    !state && signedClaims !== "off" && ["signedClaims", "Signed claims require replicated state; remove -state=false"],
  ],
  warnings: ({ signedClaims, identityFile }) => [
    signedClaims !== "off" &&
      identityFile === undefined &&
      "signed claims are enabled without -identity-file: this agent gets a new key every time it starts, so members that know its previous key will reject it",
  ],
  optionsOfFlags: ({ signedClaims }) => (signedClaims === "off" ? { signedClaims: "observe" } : undefined),
  // Only with signed claims, when this agent has a public key.
  stats: (node) =>
    node.local().reservedTags.hk === undefined
      ? {}
      : { hearsay: { proven_members: node.members().filter(({ proven }) => proven).length } },
  // With `enforce`, a member is listed when it has proven its key.
  admissionMs: ({ signedClaims }) => (signedClaims === "enforce" ? 5000 : 0),
};
