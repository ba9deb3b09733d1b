/** Actions on members: the tags of the agent, removing a failed member, and joining another pool. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useDashboard } from "../common/dashboard.ts";
import { plural, short } from "../common/text.ts";
import { ActionForm, type ActionProps, Field } from "./action-form.tsx";

export function ChangeTags({ obstacle }: ActionProps): JSX.Element {
  const { api, pool } = useDashboard();
  const [tag, setTag] = useState("");
  const [value, setValue] = useState("");
  const own = pool.member(pool.self)?.tags ?? {};
  const current = Object.entries(own).map((entry) => entry.join("="));
  const now = current.length === 0 ? `${pool.self} has no tags.` : `Now: ${current.join(", ")}.`;
  return (
    <ActionForm
      title={`Tags of ${short(pool.self)}`}
      about={`Tags tell all members what an agent does. An empty value removes the tag. ${now}`}
      verb="Change tag"
      obstacle={obstacle}
      consequence={() =>
        value === ""
          ? `${pool.self} will lose the tag "${tag}". Programs that choose members by this tag will no longer find it.`
          : `${pool.self} will have the tag ${tag}=${value}. Programs that choose members by tags may start or stop using it.`
      }
      run={async () => {
        await api.json("v1/tags", { method: "PATCH", body: { [tag]: value === "" ? null : value } });
        return value === "" ? `Removed ${tag}.` : `Set ${tag}=${value}.`;
      }}
    >
      <Field title="Tag" value={tag} onValue={setTag} placeholder="role" />
      <Field title="Value" value={value} onValue={setValue} isOptional />
    </ActionForm>
  );
}

export function ForceLeave({ obstacle }: ActionProps): JSX.Element {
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
      obstacle={obstacle ?? (failed.length === 0 ? "No member has failed." : undefined)}
      consequence={() =>
        `${isPruned ? `All members will remove ${short(name)} from their lists` : `All members will list ${short(name)} as left`} and stop trying to reach it. If the member is still running, it will refute this and be listed as alive again.`
      }
      run={async () => {
        await api.json(`v1/members/${encodeURIComponent(name)}/force-leave?prune=${isPruned}`, { method: "POST" });
        return `${name} has left.`;
      }}
    >
      <label>
        Member
        <select value={name} onChange={(event) => choose(event.currentTarget.value)}>
          {failed.map((one) => (
            <option key={one} value={one}>
              {short(one)}
            </option>
          ))}
        </select>
      </label>
      <label class="check">
        <input type="checkbox" checked={isPruned} onChange={(event) => prune(event.currentTarget.checked)} />
        Remove it from all lists
      </label>
    </ActionForm>
  );
}

export function Join({ obstacle }: ActionProps): JSX.Element {
  const { api, pool } = useDashboard();
  const [address, setAddress] = useState("");
  return (
    <ActionForm
      title="Join"
      about="Connect this pool with another member, by its gossip address."
      verb="Join"
      obstacle={obstacle}
      consequence={() =>
        `${pool.self} will exchange its member list with ${address}. If that is a member of another pool, both pools become one, with all their members.`
      }
      run={async () => {
        const body = { addresses: [address] };
        const { contacted } = await api.json<JoinAnswer>("v1/join", { method: "POST", body });
        return `Joined ${plural(contacted, "member")}.`;
      }}
    >
      <Field title="Address" value={address} onValue={setAddress} placeholder="10.0.0.7:7946" />
    </ActionForm>
  );
}

interface JoinAnswer {
  readonly contacted: number;
}
