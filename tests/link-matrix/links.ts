/** The networks of the matrix. */
import type { TestLink } from "hearsay/testing";

export interface Link {
  /** Default 6. */
  readonly members?: number;
  /** Share of all packets and segments that are lost. */
  readonly loss?: number;
  /** Whether the members are in three regions, with round trips of 80 to 150 ms and 0.5 % loss between them. */
  readonly hasRegions?: boolean;
  /** An access link, and the members behind it. */
  readonly access?: { readonly link: TestLink; readonly behind: "writer" | "reader" | "all" };
}

const accessLinks = {
  fibre50: { bytesPerSecond: 6_250_000 },
  dsl5: { bytesPerSecond: 625_000, delayMs: 12 },
  lte1: { bytesPerSecond: 125_000, delayMs: 30, loss: 0.005 },
  sat: { bytesPerSecond: 250_000, delayMs: 300, loss: 0.01 },
  thin30: { bytesPerSecond: 30_000, delayMs: 20 },
  thin10: { bytesPerSecond: 10_000, delayMs: 20 },
  near30: { bytesPerSecond: 30_000 },
  near5: { bytesPerSecond: 5000 },
} satisfies Record<string, TestLink>;

/** The only writer is behind the link. */
const up = (link: TestLink): Link => ({ access: { link, behind: "writer" } });
/** The last member is behind the link, and only reads. */
const down = (link: TestLink): Link => ({ access: { link, behind: "reader" } });

export const links = {
  lan: {},
  loss1: { loss: 0.01 },
  loss2: { loss: 0.02 },
  loss5: { loss: 0.05 },
  regions: { hasRegions: true },
  "fibre50/up8": { ...up(accessLinks.fibre50), members: 8 },
  "dsl5/up": up(accessLinks.dsl5),
  "lte1/down": down(accessLinks.lte1),
  "lte1/up": up(accessLinks.lte1),
  "lte1/up16": { ...up(accessLinks.lte1), members: 16 },
  "sat/down": down(accessLinks.sat),
  "sat/up": up(accessLinks.sat),
  "thin30/down": down(accessLinks.thin30),
  "thin30/up": up(accessLinks.thin30),
  "near30/down": down(accessLinks.near30),
  "thin10/down": down(accessLinks.thin10),
  "thin10/up": up(accessLinks.thin10),
  "near5/up": up(accessLinks.near5),
  "near5/all16": { access: { link: accessLinks.near5, behind: "all" }, members: 16 },
} satisfies Record<string, Link>;
