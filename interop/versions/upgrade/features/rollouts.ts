/**
 * Roll-outs: each zone's operator publishes a file and starts a signed roll-out as soon as the last one is complete, so the replacements
 * fall into running roll-outs. None may roll back, and all members end with the last version.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Feature } from "../feature.ts";
import { firstOfZone } from "../versions.ts";

const imageOf = (version: string) => `image ${version}\n`.repeat(1000);

export const rollouts: Feature = {
  name: "roll-outs",
  async start(node, { name, site, record }) {
    const [installed, source] = [join(site.folder, name, "installed"), join(site.folder, name, "source")];
    const installedVersion = () => (existsSync(installed) ? readFileSync(installed, "utf8") : "0");
    await node.rollout("app", {
      version: installedVersion,
      apply(version, { file }) {
        if (readFileSync(file!, "utf8") !== imageOf(version) || Number(version) <= Number(installedVersion()))
          record("problem", { value: `a wrong image, or ${version} after ${installedVersion()}` });
        writeFileSync(installed, version);
        record("got", { value: version });
      },
    });
    async function startNext() {
      const last = await node.rollouts.status("app");
      if (last?.phase === "running") return;
      if (last && last.phase !== "complete") throw new Error(`${last.version} is ${last.phase}: ${last.reason}`);
      const version = String(Number(last?.version ?? 0) + 1);
      writeFileSync(source, imageOf(version));
      await node.publishFile(source, { name: "app", version });
      await node.rollouts.start("app", version, { stages: [0.5, 1], forMs: 0, requireFiles: false });
      record("sent", { value: version });
    }
    return {
      ...(name === firstOfZone(name) && { step: startNext }),
      view: async () => ({ installed: installedVersion(), phase: (await node.rollouts.status("app"))?.phase }),
    };
  },
  lacking: (phase) => phase.without("got"),
  losses: (history) =>
    history.wrongViews((name) => ({
      installed: history.all("sent", [firstOfZone(name)]).at(-1)!.value,
      phase: "complete",
    })),
};
