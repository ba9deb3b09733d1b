/** Channels: each subscriber gets each message once and in order. Every tenth message exceeds a packet. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Channel, SubscribeOptions } from "hearsay";
import type { Feature, Process } from "../feature.ts";
import { type Fact, processOf } from "../history.ts";
import { NAMES, zoneMembers } from "../versions.ts";

async function subscribeAndPublish(channel: Channel<string>, { record }: Process, options?: SubscribeOptions) {
  const subscription = channel.subscribe(options);
  async function read() {
    for await (const { from, value, missed } of subscription) {
      if (missed > 0) record("problem", { value: `${missed} messages of ${from} are missed` });
      record("got", { id: value.trim() });
    }
  }
  const reading = read();
  await subscription.ready;
  record("ready");
  return {
    subscription,
    reading,
    step(id: string, count: number) {
      record("sent", { id });
      return channel.publish(count % 10 === 0 ? id.padEnd(5000) : id);
    },
  };
}

/** The new process continues at the position of the old one, so it also gets the messages that were published between the two. */
export const resumedChannel: Feature = {
  name: "channels",
  async start(node, process) {
    const file = join(process.site.folder, process.name, "position.json");
    const options = existsSync(file) ? { position: JSON.parse(readFileSync(file, "utf8")) } : {};
    const { subscription, reading, step } = await subscribeAndPublish(node.channel("zone"), process, options);
    return {
      step,
      async stop() {
        subscription.close();
        await reading;
        writeFileSync(file, JSON.stringify(subscription.position));
      },
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses: (history) =>
    NAMES.flatMap((name) => history.brokenStreams(name, history.all("got", [name]), zoneMembers(name), () => true)),
};

/** Only a channel of one zone has backlogs, so each process subscribes anew. */
export const channelOfAllZones: Feature = {
  name: "channels of all zones",
  async start(node, process) {
    const { step } = await subscribeAndPublish(node.channel("all", { scope: "all" }), process);
    return { step };
  },
  lacking: (phase) => phase.unheard("all"),
  losses: (history) =>
    history.all("ready").flatMap((ready) => {
      const got = history.all("got").filter((fact) => processOf(fact) === processOf(ready));
      // An old process ends with messages under way. Its progress in the last phase has shown that it has the earlier ones.
      const lastPhaseAt = Math.max(...history.all("ready").map(({ at }) => (at < got.at(-1)!.at ? at : 0)));
      const isOwed = ({ at }: Fact) => at > ready.at && (ready.version === "new" || at < lastPhaseAt);
      return history.brokenStreams(processOf(ready), got, NAMES, isOwed);
    }),
};
