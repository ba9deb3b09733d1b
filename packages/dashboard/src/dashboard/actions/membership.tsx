/** Actions on members: the tags of the agent, removing a failed member, and joining another pool. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { refusal } from "../api/client.ts";
import type { Member } from "../api/types.ts";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { Checkbox, ContentField, Field, Select } from "../common/fields.tsx";
import { plural, short } from "../common/text.ts";
import { ActionForm } from "./action-form.tsx";

export function ChangeTags(): JSX.Element {
  const { api, pool } = useDashboard();
  const [tag, setTag] = useKept("tags tag", "");
  const [value, setValue] = useKept("tags value", "");
  const own = pool.member(pool.self)?.tags ?? {};
  const current = Object.entries(own).map((entry) => entry.join("="));
  const now = current.length === 0 ? `${pool.self} has no tags.` : `Now: ${current.join(", ")}.`;
  return (
    <ActionForm
      title={`Tags of ${short(pool.self)}`}
      about={`Tags tell all members what an agent does. An empty value removes the tag. ${now}`}
      verb={tag !== "" && value === "" ? "Remove tag" : "Change tag"}
      consequence={() =>
        value === ""
          ? `${pool.self} will lose the tag "${tag}". Programs that choose members by this tag will no longer find it.`
          : `${pool.self} will have the tag ${tag}=${value}. Programs that choose members by tags may start or stop using it.`
      }
      run={async () => {
        // The agent accepts the removal of any tag, and ignores it for one that is missing or reserved.
        if (value === "" && !Object.hasOwn((await api.json<Member>("v1/self")).tags, tag))
          throw refusal(`${pool.self} has no tag "${tag}"`);
        await api.json("v1/tags", { method: "PATCH", body: { [tag]: value === "" ? null : value } });
        return value === "" ? `Removed ${tag}.` : `Set ${tag}=${value}.`;
      }}
    >
      <Field title="Tag" value={tag} onValue={setTag} placeholder="role" />
      <ContentField title="Value" value={value} onValue={setValue} />
    </ActionForm>
  );
}

export function ForceLeave(): JSX.Element {
  const { api, pool } = useDashboard();
  const failed = pool.members.filter(({ status }) => status === "failed").map(({ name }) => name);
  const [chosen, choose] = useState("");
  const [isPruned, prune] = useState(false);
  const name = failed.includes(chosen) ? chosen : (failed[0] ?? "");
  return (
    <ActionForm
      title="Failed member"
      about="Tell all members that a failed member will not return."
      verb="Force leave"
      obstacle={failed.length === 0 ? "No member has failed." : undefined}
      consequence={() =>
        `${isPruned ? `All members will remove ${short(name)} from their lists` : `All members will list ${short(name)} as left`} and stop trying to reach it. If the member is still running, it will refute this and be listed as alive again.`
      }
      run={async () => {
        if (pool.member(name)?.status !== "failed") throw refusal(`${name} is no longer listed as failed`);
        await api.json(`v1/members/${encodeURIComponent(name)}/force-leave?prune=${isPruned}`, { method: "POST" });
        return `Announced that ${name} has left.`;
      }}
    >
      <Select title="Member" value={name} options={failed.map((one) => [one, short(one)])} onValue={choose} />
      <Checkbox title="Remove it from all lists" value={isPruned} onValue={prune} />
    </ActionForm>
  );
}

export function Join(): JSX.Element {
  const { api, pool } = useDashboard();
  const [address, setAddress] = useKept("join address", "");
  return (
    <ActionForm
      title="Join"
      about="Connect this pool with another member, by its gossip address."
      verb="Join"
      consequence={() =>
        `${pool.self} will exchange its member list with ${address}. If that is a member of another pool, both pools become one, with all their members.`
      }
      run={async () => {
        const body = { addresses: [address] };
        const { contacted, failures } = await api.json<JoinAnswer>("v1/join", { method: "POST", body });
        const failed = failures.map(({ address, error }) => ` ${address} failed: ${error}.`);
        return `Exchanged the member list with ${plural(contacted, "member")}.${failed.join("")}`;
      }}
    >
      <Field title="Address" value={address} onValue={setAddress} placeholder="10.0.0.7:7946" />
    </ActionForm>
  );
}

interface JoinAnswer {
  readonly contacted: number;
  /** A host name can have several addresses. */
  readonly failures: readonly { readonly address: string; readonly error: string }[];
}
