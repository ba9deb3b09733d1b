/** Membership with signed claims: each member proves itself with the key of its identity file, none fails, and all understand each other. */
import type { Feature } from "../feature.ts";
import { zoneMembers } from "../versions.ts";

const MISUNDERSTOOD = /malformed|unknown-type|msgpack|field-range/;

export const members: Feature = {
  name: "members",
  start(node, { name, site, record }) {
    node.on("member-failed", (member) => record("problem", { value: `${member.name} has failed` }));
    function checkDrops() {
      const reasons = Object.keys(node.stats().drops).filter((reason) => MISUNDERSTOOD.test(reason));
      if (reasons.length > 0) record("problem", { value: `dropped messages: ${reasons}` });
    }
    const provenPeers = () =>
      node.alive().filter((peer) => peer.proven && peer.reservedTags.hk === site.publicKeys[peer.name]);
    return {
      async step() {
        checkDrops();
        record("sent", { id: node.local().processId! });
        for (const { processId } of provenPeers()) record("got", { id: processId! });
      },
      view: () => Object.fromEntries([{ name }, ...provenPeers()].map((member) => [member.name, "proven"])),
      stop: checkDrops,
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses: (history) =>
    history.wrongViews((name) => Object.fromEntries(zoneMembers(name).map((member) => [member, "proven"]))),
};
