/** Rotates the encryption keys of the pool: install a new key, use it, remove the old one. Keys are shown by their fingerprints. */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useDashboard } from "../common/dashboard.ts";
import { plural } from "../common/text.ts";
import { ActionForm, type ActionProps, Field } from "./action-form.tsx";

interface PoolKey {
  readonly fingerprint: string;
  /** Number of members that have it. */
  readonly members: number;
  /** Number of members that encrypt with it. */
  readonly primary: number;
}

interface KeyList {
  readonly keys: readonly PoolKey[];
  /** Only in a pool with gateways. `keys`: number of devices by fingerprint. */
  readonly devices?: { readonly keys: Readonly<Record<string, number>>; readonly incomplete: readonly string[] };
}

interface KeyAnswer {
  readonly fingerprint: string;
  readonly ok: boolean;
  readonly error: string;
  readonly warning?: string;
}

type Step = "install" | "use" | "remove";

const STEPS: Readonly<Record<Step, string>> = {
  install: "1. Install a new key",
  use: "2. Encrypt with it",
  remove: "3. Remove the old key",
};

const CONSEQUENCES: Readonly<Record<Step, (key: string) => string>> = {
  install: () => "All members will be able to decrypt with the new key. They continue to encrypt with the current key.",
  use: (key) =>
    `All members will encrypt with the key ${key}. A member without this key will be unable to read their messages.`,
  remove: (key) =>
    `All members will forget the key ${key}. A member that still encrypts with this key will be cut off.`,
};

function devicesText(devices: KeyList["devices"], fingerprint: string): string {
  if (devices === undefined) return "";
  return `, ${plural(devices.keys[fingerprint] ?? 0, "device")}${devices.incomplete.length > 0 ? " or more" : ""}`;
}

export function RotateKeys({ obstacle }: ActionProps): JSX.Element {
  const { api } = useDashboard();
  const [{ keys, devices }, setList] = useState<KeyList>({ keys: [] });
  const [step, setStep] = useState<Step>("install");
  const [newKey, setNewKey] = useState("");
  const [chosen, choose] = useState("");
  const load = () => api.json<KeyList>("v1/keys").then(setList, () => {});
  useEffect(() => void load(), []);
  const key = keys.some(({ fingerprint }) => fingerprint === chosen) ? chosen : (keys[0]?.fingerprint ?? "");
  const requests: Readonly<Record<Step, () => Promise<KeyAnswer>>> = {
    install: () => api.json("v1/keys", { method: "POST", body: { key: newKey } }),
    use: () => api.json(`v1/keys/${key}/use`, { method: "POST" }),
    remove: () => api.json(`v1/keys/${key}`, { method: "DELETE" }),
  };
  return (
    <ActionForm
      title="Encryption keys"
      about="A new key replaces the old one in three steps. After each step, check that all members have completed it."
      verb="Change keys"
      obstacle={obstacle ?? (keys.length === 0 ? "This pool is not encrypted." : undefined)}
      consequence={() => CONSEQUENCES[step](key)}
      run={async () => {
        const { ok, error, fingerprint, warning } = await requests[step]();
        await load();
        const outcome = ok
          ? `Done on all members: ${fingerprint}.`
          : `Not completed on all members: ${error}. Repeat this step.`;
        return warning === undefined ? outcome : `${outcome} Warning: ${warning}.`;
      }}
    >
      <label>
        Step
        <select value={step} onChange={(event) => setStep(event.currentTarget.value as Step)}>
          {Object.entries(STEPS).map(([value, title]) => (
            <option key={value} value={value}>
              {title}
            </option>
          ))}
        </select>
      </label>
      {step === "install" ? (
        <Field title="New key" value={newKey} onValue={setNewKey} placeholder="output of hearsay keygen" />
      ) : (
        <label>
          Key
          <select value={key} onChange={(event) => choose(event.currentTarget.value)}>
            {keys.map(({ fingerprint, members, primary }) => (
              <option key={fingerprint} value={fingerprint}>
                {`${fingerprint}: on ${plural(members, "member")}${primary > 0 ? ", in use" : ""}${devicesText(devices, fingerprint)}`}
              </option>
            ))}
          </select>
        </label>
      )}
    </ActionForm>
  );
}
