/** Rotates the encryption keys of the pool: install a new key, use it, remove the old one. Keys are shown by their fingerprints. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { Field, Select } from "../common/fields.tsx";
import { plural } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";
import { ActionForm } from "./action-form.tsx";

interface PoolKey {
  readonly fingerprint: string;
  /** Number of members that have it. */
  readonly members: number;
  /** Number of members that encrypt with it. */
  readonly primary: number;
}

interface KeyList {
  readonly keys: readonly PoolKey[];
  /** Empty if all live members have listed their keys. */
  readonly error: string;
  /** By member: why it has listed no keys. */
  readonly messages: Readonly<Record<string, string>>;
  /** Only in a pool with gateways. `keys`: number of devices by fingerprint. */
  readonly devices?: { readonly keys: Readonly<Record<string, number>>; readonly incomplete: readonly string[] };
}

interface KeyAnswer {
  readonly fingerprint: string;
  readonly ok: boolean;
  readonly error: string;
  readonly warning?: string;
  /** Failed members, which have missed the step. */
  readonly failed?: readonly string[];
}

type Step = "install" | "use" | "remove";

const STEPS: Readonly<Record<Step, string>> = {
  install: "1. Install a new key",
  use: "2. Encrypt with it",
  remove: "3. Remove the old key",
};

const VERBS: Readonly<Record<Step, string>> = { install: "Install key", use: "Use key", remove: "Remove key" };

const CONSEQUENCES: Readonly<Record<Step, (key: string) => string>> = {
  install: () => "All members will be able to decrypt with the new key. They continue to encrypt with the current key.",
  use: (key) =>
    `All members will encrypt with the key ${key}. A member without this key will be unable to read their messages.`,
  remove: (key) =>
    `All members will forget the key ${key}. A member that still encrypts with this key will be cut off.`,
};

function keyText({ fingerprint, members, primary }: PoolKey, { devices }: KeyList): string {
  const text = `${fingerprint}: on ${plural(members, "member")}${primary > 0 ? ", in use" : ""}`;
  if (devices === undefined) return text;
  return `${text}, ${plural(devices.keys[fingerprint] ?? 0, "device")}${devices.incomplete.length > 0 ? " or more" : ""}`;
}

function outcomeText({ ok, error, fingerprint, warning, failed = [] }: KeyAnswer): string {
  const but = failed.length > 0 ? ` except ${plural(failed.length, "failed member")}` : "";
  const outcome = ok
    ? `Done on all members${but}: ${fingerprint}.`
    : `Not completed on all members: ${error}. Repeat this step.`;
  return warning === undefined ? outcome : `${outcome} Warning: ${warning}.`;
}

export function RotateKeys(): JSX.Element {
  const dashboard = useDashboard();
  const { api, pool } = dashboard;
  const [stepsDone, setStepsDone] = useKept("keyring stepsDone", 0);
  // Each load is a query to all members, so the list is loaded only after a connection and after a step.
  const { answer: list, problem, isOld } = usePolled<KeyList>(dashboard, "v1/keys", undefined, stepsDone);
  const keys = list?.keys ?? [];
  const obstacle = () => {
    if (problem !== undefined) return `The keys are not known: ${problem}`;
    if (list === undefined || isOld) return "Loading the keys …";
    return keys.length === 0 ? `No keys to change: ${list.messages[pool.self] ?? list.error}` : undefined;
  };
  const [step, setStep] = useKept<Step>("keyring step", "install");
  const [newKey, setNewKey] = useState("");
  const [chosen, choose] = useState("");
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
      verb={VERBS[step]}
      obstacle={obstacle()}
      consequence={() => CONSEQUENCES[step](key)}
      run={() =>
        requests[step]()
          .then(outcomeText)
          .finally(() => setStepsDone(stepsDone + 1))
      }
    >
      <Select<Step> title="Step" value={step} options={Object.entries(STEPS)} onValue={setStep} />
      {step === "install" ? (
        <Field title="New key" value={newKey} onValue={setNewKey} placeholder="output of hearsay keygen" />
      ) : (
        <Select
          title="Key"
          value={key}
          options={keys.map((one) => [one.fingerprint, keyText(one, list!)])}
          onValue={choose}
        />
      )}
      {keys.length > 0 && list?.error && <p class="problem">{`The list of keys is incomplete: ${list.error}.`}</p>}
    </ActionForm>
  );
}
