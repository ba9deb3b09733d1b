/** Asks for the agent's token. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";

interface TokenFormProps {
  readonly isOfProgram: boolean;
  /** The agent has refused the last token. */
  readonly isWrong: boolean;
  onToken(token: string): void;
}

export function TokenForm({ isOfProgram, isWrong, onToken }: TokenFormProps): JSX.Element {
  const [token, setToken] = useState("");
  const [isBlank, setBlank] = useState(false);
  const server = isOfProgram ? "program" : "agent";
  const problem = isBlank ? "A token cannot consist of spaces alone." : isWrong && `The ${server} rejected this token.`;
  const submit = (event: Event) => {
    event.preventDefault();
    setBlank(token.trim() === "");
    if (token.trim() !== "") onToken(token);
  };
  return (
    <main class="token">
      <form class="panel" onSubmit={submit}>
        <h1>{`This ${server} requires a token`}</h1>
        <p id="token-help">
          {isOfProgram ? (
            <>
              It is the value of <code>token</code> in the options of createDashboard.
            </>
          ) : (
            <>
              Run <code>hearsay token http</code> as the agent's user. If the agent has the setting{" "}
              <code>http_token</code>, enter that value instead.
            </>
          )}{" "}
          Your browser forgets the token when you close this tab.
        </p>
        <label>
          Token
          <input
            type="password"
            autocomplete="off"
            required
            aria-describedby={problem ? "token-wrong token-help" : "token-help"}
            aria-invalid={problem !== false}
            value={token}
            onInput={(event) => setToken(event.currentTarget.value)}
          />
        </label>
        {problem && (
          <p id="token-wrong" class="problem" role="alert">
            {problem}
          </p>
        )}
        <button type="submit" class="primary">
          Connect
        </button>
      </form>
    </main>
  );
}
