/** Actions that send messages to all members: user events and queries. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { ApiError } from "../api/client.ts";
import type { Payload } from "../api/types.ts";
import { useDashboard } from "../common/dashboard.ts";
import { Pairs } from "../common/pairs.tsx";
import { plural } from "../common/text.ts";
import { ActionForm, type ActionProps, Field } from "./action-form.tsx";

export function SendEvent({ obstacle }: ActionProps): JSX.Element {
  const { api, pool } = useDashboard();
  const [name, setName] = useState("");
  const [payload, setPayload] = useState("");
  return (
    <ActionForm
      title="User event"
      about="A message to all members, for their event handlers."
      verb="Send event"
      obstacle={obstacle}
      consequence={() =>
        `${plural(pool.count().alive, "member")} will receive the event "${name}" and run the handlers that they have for it. An event cannot be recalled.`
      }
      run={async () => {
        await api.json("v1/events", { method: "POST", body: { name, payload } });
        return `Sent "${name}". The Flow view shows it when it has arrived here, too.`;
      }}
    >
      <Field title="Name" value={name} onValue={setName} placeholder="deploy" />
      <Field title="Payload" value={payload} onValue={setPayload} isOptional />
    </ActionForm>
  );
}

interface Answer extends Payload {
  readonly from: string;
}

export function AskQuery({ obstacle }: ActionProps): JSX.Element {
  const { api, pool } = useDashboard();
  const [name, setName] = useState("");
  const [payload, setPayload] = useState("");
  return (
    <ActionForm
      title="Query"
      about="A question to all members. Their handlers answer it."
      verb="Send query"
      obstacle={obstacle}
      consequence={() =>
        `${plural(pool.count().alive, "member")} will receive the query "${name}". Those with a handler for it run it and answer.`
      }
      run={async (report) => {
        const acks = new Set<string>();
        const answers: Answer[] = [];
        const view = (isOver: boolean) => (
          <Answers acks={acks.size} answers={answers} members={pool.count().alive} isOver={isOver} />
        );
        report(view(false));
        for await (const { type, data } of await api.stream("v1/queries", {
          method: "POST",
          body: { name, payload },
        })) {
          if (type === "ack") acks.add((data as Answer).from);
          else if (type === "answer") answers.push(data as Answer);
          else if (type === "problem") throw new ApiError(500, "", (data as { message: string }).message);
          report(view(false));
        }
        return view(true);
      }}
    >
      <Field title="Name" value={name} onValue={setName} placeholder="load" />
      <Field title="Payload" value={payload} onValue={setPayload} isOptional />
    </ActionForm>
  );
}

interface AnswersProps {
  readonly acks: number;
  readonly answers: readonly Answer[];
  readonly members: number;
  readonly isOver: boolean;
}

function Answers({ acks, answers, members, isOver }: AnswersProps): JSX.Element {
  return (
    <>
      <p>
        {`${acks} of ${plural(members, "member")} received it, ${answers.length} answered`}
        {isOver ? "." : " so far …"}
      </p>
      {answers.length > 0 && (
        <Pairs pairs={answers.map(({ from, payload, payloadBase64 }) => [from, payload ?? payloadBase64])} />
      )}
    </>
  );
}
