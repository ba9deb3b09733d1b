/** Settings of the `detect` experiment. */

import { setting, type ValuesOf } from "../tools/read-settings.ts";
import { detectorSetting, phiSettings } from "./detector-pool.ts";

export const detectSettings = {
  detector: detectorSetting,
  full: setting.flag("larger ranges of all settings, up to 512 nodes; takes hours", false),
  nodes: setting.integers("cluster sizes", "16,64", [4, 10_000]),
  loss: setting.list("shares of packets lost", "0,0.05,0.2", [0, 0.9]),
  slow: setting.integers("numbers of slow members", "0,4,8", [0, 1000]),
  slowForMs: setting.duration("length of a slow phase", 8000, [1, 3_600_000]),
  wellForMs: setting.duration("length of the normal phase after it", 8000, [1, 3_600_000]),
  slowKind: setting.choice("what is delayed: only their messages, or the whole process with its timers", "messages", [
    "messages",
    "process",
  ]),
  repeat: setting.integer("runs of each", 2, [1, 1000]),
  crashes: setting.integer("members that crash, one a period", 4, [1, 100]),
  crashOf: setting.choice(
    "what ends: the host, which then answers nothing, or only the process, so that the host refuses connections",
    "host",
    ["host", "process"],
  ),
  quietMs: setting.duration("window for false positives", 30_000, [0, 86_400_000]),
  probeIntervalMs: setting.duration("the protocol period", 1000, [100, 60_000]),
  streamPings: setting.flag("also ping over TCP when packets seem lost", true),
  ...phiSettings,
};

export type Values = ValuesOf<typeof detectSettings>;
