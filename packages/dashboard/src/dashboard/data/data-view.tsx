/** The replicated data of the pool: keys, counters, aggregates, channels and devices. One search applies to all of them. */
import "./data.css";
import type { ComponentChildren, JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Aggregate, ChannelUse, Counter, Devices } from "../api/types.ts";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { Search, Select } from "../common/fields.tsx";
import { Mark, MemberLink } from "../common/mark.tsx";
import { Table } from "../common/table.tsx";
import { ageText, countText, KEY_LETTERS, numberText, plural, short } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";
import { type KeyPage, partialText, typedValueText, useStateKeys, valueText } from "../common/use-state-keys.ts";
import { Listen } from "./listen.tsx";
import { type Draft, draftOf, type SharedKey, WriteKey } from "./write-key.tsx";

/** Time between two polls: ms. Lower values show changes sooner, at the cost of more work for the agent. */
const EVERY_MS = 2000;
const SCOPES = Object.entries({ zone: "this zone", region: "this region", all: "all zones" });

export function PoolDataView(): JSX.Element {
  const dashboard = useDashboard();
  const { pool, obstacle, isOfProgram } = dashboard;
  const ofAgent = (path: string) => (isOfProgram ? undefined : path);
  const [search, setSearch] = useKept("data search", "");
  const [scope, setScope] = useKept("data scope", "zone");
  const [draft, setDraft] = useKept<Draft>("data draft", { key: "", value: "", isJson: false });
  const [channel, setChannel] = useState("");
  const side = useRef<HTMLDivElement>(null);
  const shared = usePolled<KeyPage<SharedKey>>(dashboard, `v1/shared?scope=${scope}`, EVERY_MS);
  const own = useStateKeys(dashboard, "");
  const counters = usePolled<{ counters: Counter[] }>(dashboard, `v1/counters?scope=${scope}`, EVERY_MS);
  const aggregates = usePolled<{ aggregates: Aggregate[] }>(dashboard, ofAgent("v1/aggregates"), EVERY_MS);
  const channels = usePolled<{ channels: ChannelUse[] }>(dashboard, ofAgent("v1/channels"), EVERY_MS);
  const devices = usePolled<Devices>(dashboard, ofAgent("v1/devices"), EVERY_MS);

  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const found = <T,>(rows: readonly T[] | undefined, textOf: (row: T) => string) =>
    rows?.filter((row) => words.every((word) => textOf(row).toLowerCase().includes(word)));
  const none = (text: string, command: string) =>
    words.length > 0 ? "No match." : isOfProgram ? undefined : `${text} “hearsay ${command}”.`;
  const partial = (page: KeyPage<unknown> | undefined) => page?.next && <p class="note">{partialText(page)}</p>;
  /** A button that passes a row to one of the panels. */
  const button = (verb: string, name: string, panel: number, act: () => void): ComponentChildren => {
    const onClick = () => {
      act();
      side.current!.children[panel]!.querySelector("button")!.focus();
    };
    return (
      obstacle === undefined && (
        <button type="button" aria-label={`${verb} ${name}`} onClick={onClick}>
          {verb}
        </button>
      )
    );
  };
  const isEmpty = [shared.answer?.entries, counters.answer?.counters, own.entries].every((rows) => rows?.length === 0);
  const self = short(pool.self);
  return (
    <div class={isOfProgram ? undefined : "data"}>
      <div>
        <div class="choices">
          <Search placeholder="name, value or member" value={search} onValue={setSearch} />
          {dashboard.can("l") && (
            <Select title="Shared keys, counters and channels of" value={scope} options={SCOPES} onValue={setScope} />
          )}
        </div>
        {isOfProgram && isEmpty && <p class="muted">No keys or counters.</p>}
        <Table
          title="Shared keys"
          head={["Key", "Value", "Written", "#Action"].slice(0, isOfProgram ? 3 : 4)}
          rows={found(shared.answer?.entries, (row) => `${row.key} ${valueText(row)} ${row.writer}`)}
          problem={shared.problem}
          none={none("None. Write one here, or with", "state set -shared KEY VALUE")}
          cells={(row) =>
            [
              short(row.key, KEY_LETTERS),
              <code key="value">{typedValueText(row)}</code>,
              `${ageText(dashboard.now() - Date.parse(row.time))} ago by ${short(row.writer)}`,
              // The form cannot hold bytes, and would offer to delete the key.
              row.value !== undefined && button("Edit", row.key, 0, () => setDraft(draftOf(row))),
            ].slice(0, isOfProgram ? 3 : 4)
          }
        >
          {partial(shared.answer)}
        </Table>
        <Table
          title="Counters"
          head={["Name", "#Value", `#Added by ${self}`]}
          rows={found(counters.answer?.counters, ({ name }) => name)}
          problem={counters.problem}
          none={none("None. Start one with", "counter add NAME")}
          cells={({ name, value, own }) => [short(name, KEY_LETTERS), countText(BigInt(value)), countText(BigInt(own))]}
        />
        {!isOfProgram && (
          <>
            <Table
              title="Aggregates"
              head={["Name", `#Value of ${self}`, "#Mean", "#Min", "#Max", "#Members", "#Age"]}
              rows={found(aggregates.answer?.aggregates, ({ name }) => name)}
              problem={aggregates.problem}
              none={none("None. Give this agent a value with", "aggregate set NAME VALUE")}
              cells={({ name, value, reading }) => [
                short(name, KEY_LETTERS),
                numberText(value),
                ...(reading
                  ? [
                      ...[reading.mean, reading.min, reading.max].map(numberText),
                      countText(Math.round(reading.count)),
                      ageText(reading.age),
                    ]
                  : ["no result yet", "", "", "", ""]),
              ]}
            >
              <p class="muted small">Only aggregates in which this agent has a value.</p>
            </Table>
            <Table
              title={`Channels at ${self}`}
              head={["Name", "#Listeners", "#Published", "#Delivered", "#Action"]}
              rows={found(
                channels.answer?.channels.filter((row) => row.scope === scope),
                ({ name }) => name,
              )}
              problem={channels.problem}
              none={none("None. Listen here, or with", "channel listen NAME")}
              cells={({ name, listeners, published, delivered }) => [
                short(name, KEY_LETTERS),
                ...[listeners, published, delivered].map(countText),
                button("Listen", name, 1, () => setChannel(name)),
              ]}
            >
              <p class="muted small">
                Only channels and messages of this agent’s clients. A pool has no list of its channels.
              </p>
            </Table>
            <Table
              title="Devices"
              head={["Roll-out", "Version", "#Devices", "#Healthy"]}
              rows={found(
                devices.answer?.rollouts.flatMap(({ name, versions }) => versions.map((row) => ({ name, ...row }))),
                ({ name, version }) => `${name} ${version}`,
              )}
              problem={devices.problem}
              none={
                devices.answer?.gateways
                  ? "No versions to show."
                  : none("No gateway has seen one. Gateways run", "agent -devices")
              }
              cells={({ name, version, devices, healthy }) => [
                name,
                short(version),
                countText(devices),
                countText(healthy),
              ]}
            >
              {devices.answer && devices.answer.gateways > 0 && <DeviceFacts {...devices.answer} />}
            </Table>
          </>
        )}
        <Table
          title="Keys of members"
          head={["Key", "Member", "Value"]}
          rows={found(own.entries, (row) => `${row.key} ${valueText(row)} ${row.member}`)}
          problem={own.problem}
          none={none("None. A member writes its own keys with", "state set KEY VALUE")}
          cells={(row) => [
            short(row.key, KEY_LETTERS),
            <MemberLink key="member" name={row.member} />,
            <code key="value">{typedValueText(row)}</code>,
          ]}
        >
          {partial(own.answer)}
        </Table>
      </div>
      {!isOfProgram && (
        <div class="side" ref={side}>
          <WriteKey scope={scope} draft={draft} onDraft={setDraft} />
          <Listen scope={scope} channel={channel} onChannel={setChannel} />
        </div>
      )}
    </div>
  );
}

function DeviceFacts({ devices, away, gateways, rollouts }: Devices): JSX.Element {
  return (
    <>
      <p>{`${plural(devices, "device")} at ${plural(gateways, "gateway")}, and ${countText(away)} that have missed more than three check-ins.`}</p>
      {rollouts.flatMap(({ name, problems }) =>
        problems.map(({ device, problem }) => (
          <p key={`${name} ${device}`}>
            <Mark look="failed" /> <strong>{short(device)}</strong> {`${name}: ${problem}`}
          </p>
        )),
      )}
    </>
  );
}
