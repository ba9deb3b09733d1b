/** All stories of the year. */
import type { Story } from "../story.ts";
import { deploys } from "./deploys.ts";
import { disks } from "./disks.ts";
import { losses } from "./losses.ts";
import { scaling } from "./scaling.ts";

export const stories: readonly Story[] = [...deploys, ...scaling, ...losses, ...disks];
