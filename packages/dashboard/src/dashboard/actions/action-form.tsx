/** Forms that change something in the pool. Before each change, a dialog says what will happen. */
import "./actions.css";
import type { ComponentChildren, JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client.ts";

/** Properties of every action. */
export interface ActionProps {
  /** Why no action is possible now. */
  readonly obstacle: string | undefined;
}

interface ConfirmedProps {
  /** The verb on both buttons, such as "Send event". */
  readonly verb: string;
  /** The fields. */
  readonly children?: ComponentChildren;
  /** Why the action is impossible now. */
  readonly obstacle?: string | undefined;
  /** What will happen, in one or two sentences. */
  consequence(): ComponentChildren | Promise<ComponentChildren>;
  /** Does it, and returns the result in one sentence. `report` shows intermediate results. */
  run(report: (result: ComponentChildren) => void): Promise<ComponentChildren>;
}

interface Result {
  readonly isProblem: boolean;
  readonly content: ComponentChildren;
}

interface ActionFormProps extends ConfirmedProps {
  readonly title: string;
  readonly about: string;
}

/** An action on a panel of its own. */
export function ActionForm({ title, about, ...action }: ActionFormProps): JSX.Element {
  return (
    <section class="panel action" aria-label={title}>
      <h2>{title}</h2>
      <p class="muted">{about}</p>
      <Confirmed {...action} />
      {action.obstacle && <p class="muted small">{action.obstacle}</p>}
    </section>
  );
}

export function Confirmed({ verb, children, obstacle, consequence, run }: ConfirmedProps): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  /** The dialog carries out what it has described, even if the fields have changed while it was prepared. */
  const [asked, setAsked] = useState<{ readonly warning: ComponentChildren; readonly run: typeof run }>();
  const [result, setResult] = useState<Result>();
  const [isBusy, setBusy] = useState(false);
  const ask = async (event: Event) => {
    event.preventDefault();
    setAsked({ run, warning: await consequence() });
    dialog.current?.showModal();
  };
  const act = async () => {
    dialog.current!.close();
    setBusy(true);
    setResult(undefined);
    const report = (content: ComponentChildren) => setResult({ isProblem: false, content });
    try {
      report(await asked!.run(report));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // Without an answer, or after an error of the agent or a proxy, the change may have been made.
      const outcome = error.status >= 400 && error.status < 500 ? "Nothing was changed" : "Not confirmed";
      setResult({ isProblem: true, content: `${outcome}: ${error.message}` });
    } finally {
      setBusy(false);
    }
  };
  const id = `action-${verb.toLowerCase().replaceAll(" ", "-")}`;
  return (
    <>
      <form onSubmit={ask}>
        <fieldset disabled={obstacle !== undefined || isBusy}>
          {children}
          <button type="submit">{isBusy ? "Working …" : `${verb} …`}</button>
        </fieldset>
      </form>
      <div class={result?.isProblem ? "result problem" : "result"} role="status">
        {result?.content}
      </div>
      <dialog ref={dialog} aria-labelledby={`${id}-question`}>
        <h2 id={`${id}-question`}>{verb}?</h2>
        <div class="warning">{asked?.warning}</div>
        <div class="buttons">
          <button type="button" onClick={() => dialog.current!.close()}>
            Cancel
          </button>
          <button type="button" class="primary" onClick={act}>
            {verb}
          </button>
        </div>
      </dialog>
    </>
  );
}

interface FieldProps {
  readonly title: string;
  readonly value: string;
  readonly isOptional?: boolean;
  readonly placeholder?: string;
  onValue(value: string): void;
}

export function Field({ title, value, isOptional = false, placeholder, onValue }: FieldProps): JSX.Element {
  return (
    <label>
      <span>
        {title}
        {isOptional && <span class="muted"> (optional)</span>}
      </span>
      <input
        type="text"
        autocomplete="off"
        spellcheck={false}
        required={!isOptional}
        placeholder={placeholder}
        value={value}
        onInput={(event) => onValue(event.currentTarget.value)}
      />
    </label>
  );
}
