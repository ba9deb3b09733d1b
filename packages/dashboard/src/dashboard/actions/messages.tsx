/** Actions that send messages to all members: user events and queries. */
import type { JSX } from "preact";
import { type Payload, payloadText } from "../api/types.ts";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { ContentField, Field } from "../common/fields.tsx";
import { plural, short } from "../common/text.ts";
import type { Pool } from "../pool/pool.ts";
import { ActionForm } from "./action-form.tsx";

/** Includes suspected and flapping members: they get messages, too. */
const recipients = ({ members }: Pool): number => members.filter(({ status }) => status === "alive").length;

export function SendEvent(): JSX.Element {
  const { api, pool } = useDashboard();
  const [name, setName] = useKept("event name", "");
  const [payload, setPayload] = useKept("event payload", "");
  return (
    <ActionForm
      title="User event"
      about="A message to all members, for their event handlers."
      verb="Send event"
      consequence={() =>
        `${plural(recipients(pool), "member")} will receive the event "${name}" and run the handlers that they have for it. An event cannot be recalled.`
      }
      run={async () => {
        await api.json("v1/events", { method: "POST", body: { name, payload } });
        return `Sent "${name}". The Flow view shows it when it has arrived here, too.`;
      }}
    >
      <Field title="Name" value={name} onValue={setName} placeholder="deploy" />
      <ContentField title="Payload" value={payload} onValue={setPayload} />
    </ActionForm>
  );
}

interface Answer extends Payload {
  readonly from: string;
}

export function AskQuery(): JSX.Element {
  const { api, pool } = useDashboard();
  const [name, setName] = useKept("query name", "");
  const [payload, setPayload] = useKept("query payload", "");
  return (
    <ActionForm
      title="Query"
      about="A question to all members. Their handlers answer it."
      verb="Send query"
      consequence={() =>
        `${plural(recipients(pool), "member")} will receive the query "${name}". Those with a handler for it run it and answer.`
      }
      run={async (report) => {
        const members = recipients(pool);
        const acks = new Set<string>();
        const answers: Answer[] = [];
        const view = (end: string) => (
          <>
            <p>{`${acks.size} of ${plural(members, "member")} received it, ${answers.length} answered${end}`}</p>
            {answers.map(answerView)}
          </>
        );
        report(view(" so far …"));
        const events = await api.stream("v1/queries", { method: "POST", body: { name, payload } });
        let problem = "the connection to the agent was lost";
        for await (const { type, data } of events) {
          if (type === "done") return view(".");
          if (type === "ack") acks.add((data as Answer).from);
          else if (type === "answer") answers.push(data as Answer);
          else if (type === "problem") problem = (data as { message: string }).message;
          report(view(" so far …"));
        }
        return view(`. This result is incomplete: ${problem}.`);
      }}
    >
      <Field title="Name" value={name} onValue={setName} placeholder="load" />
      <ContentField title="Payload" value={payload} onValue={setPayload} />
    </ActionForm>
  );
}

const answerView = (answer: Answer) => (
  <div key={answer.from}>
    <strong>{short(answer.from)}</strong>
    {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll a wide answer */}
    <pre tabIndex={0}>{payloadText(answer)}</pre>
  </div>
);
