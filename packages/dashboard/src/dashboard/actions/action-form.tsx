/** Forms that change something in the pool. Before each change, a dialog says what will happen. */
import "./actions.css";
import type { ComponentChildren, JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client.ts";
import { useDashboard, useKept } from "../common/dashboard.ts";

interface ConfirmedProps {
  /** Identifies the action. Its result is kept under this title while other views are open. */
  readonly title: string;
  /** The verb on both buttons, such as "Send event". */
  readonly verb: string;
  /** The fields. */
  readonly children?: ComponentChildren;
  /** Why the action is impossible, although the agent is connected. */
  readonly obstacle?: string | undefined;
  /** What will happen, in one or two sentences. An `ApiError` refuses the action before the dialog opens. */
  consequence(): ComponentChildren | Promise<ComponentChildren>;
  /** Does it, and returns the result in one sentence. `report` shows intermediate results. */
  run(report: (result: ComponentChildren) => void): Promise<ComponentChildren>;
}

interface Result {
  readonly isProblem: boolean;
  readonly content: ComponentChildren;
}

interface ActionFormProps extends ConfirmedProps {
  readonly about: string;
}

/** An action on a panel of its own. */
export function ActionForm({ title, about, ...action }: ActionFormProps): JSX.Element {
  const isPossible = useDashboard().obstacle === undefined;
  return (
    <section class="panel action" aria-label={title} tabIndex={-1}>
      <h2>{title}</h2>
      <p class="muted">{about}</p>
      <Confirmed title={title} {...action} />
      {isPossible && action.obstacle && <p class="muted small">{action.obstacle}</p>}
    </section>
  );
}

/** A form with its dialog. The nearest ancestor with a `tabIndex` gets the focus after a confirmation. */
export function Confirmed({ title, verb, children, obstacle, consequence, run }: ConfirmedProps): JSX.Element {
  const isBlocked = (useDashboard().obstacle ?? obstacle) !== undefined;
  const dialog = useRef<HTMLDialogElement>(null);
  /** The dialog carries out what it has described, even if the fields have changed while it was prepared. */
  const [asked, setAsked] = useState<Pick<ConfirmedProps, "verb" | "run"> & { readonly warning: ComponentChildren }>();
  const [result, setResult] = useKept<Result | undefined>(`${title} result`, undefined);
  const [isBusy, setBusy] = useKept(`${title} isBusy`, false);
  const fail = (error: unknown) => {
    if (!(error instanceof ApiError)) throw error;
    // Without an answer, or after an error of the agent or a proxy, the change may have been made.
    const outcome = error.status >= 400 && error.status < 500 ? "Nothing was changed" : "Not confirmed";
    setResult({ isProblem: true, content: `${outcome}: ${error.message}` });
  };
  const ask = async (event: Event) => {
    event.preventDefault();
    setResult(undefined);
    setAsked({ verb, run, warning: await consequence() });
    dialog.current?.showModal();
  };
  const act = async () => {
    dialog.current!.close();
    // The form's button cannot keep the focus: it is disabled now, and may be gone after the change.
    dialog.current!.parentElement!.closest<HTMLElement>("[tabindex]")!.focus({ preventScroll: true });
    setBusy(true);
    const report = (content: ComponentChildren) => setResult({ isProblem: false, content });
    await asked!
      .run(report)
      .then(report, fail)
      .finally(() => setBusy(false));
  };
  const id = `action-${verb.toLowerCase().replaceAll(" ", "-")}`;
  return (
    <>
      <form onSubmit={(event) => ask(event).catch(fail)}>
        <fieldset disabled={isBlocked || isBusy}>
          {children}
          <button type="submit">{isBusy ? "Working …" : `${verb} …`}</button>
        </fieldset>
      </form>
      <div class={result?.isProblem ? "result problem" : "result"} role="status">
        {result?.content}
      </div>
      <dialog ref={dialog} aria-labelledby={`${id}-question`}>
        <h2 id={`${id}-question`}>{asked?.verb ?? verb}?</h2>
        <div class="warning">{asked?.warning}</div>
        <div class="buttons">
          <button type="button" onClick={() => dialog.current!.close()}>
            Cancel
          </button>
          <button type="button" class="primary" onClick={act}>
            {asked?.verb ?? verb}
          </button>
        </div>
      </dialog>
    </>
  );
}
