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
  const server = isOfProgram ? "program" : "agent";
  const submit = (event: Event) => {
    event.preventDefault();
    if (token !== "") onToken(token);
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
            aria-describedby={isWrong ? "token-wrong token-help" : "token-help"}
            aria-invalid={isWrong}
            value={token}
            onInput={(event) => setToken(event.currentTarget.value)}
          />
        </label>
        {isWrong && (
          <p id="token-wrong" class="problem" role="alert">
            {`The ${server} rejected this token.`}
          </p>
        )}
        <button type="submit" class="primary">
          Connect
        </button>
      </form>
    </main>
  );
}
