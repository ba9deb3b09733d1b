/**
 * Reads server-sent events (HTML Living Standard, section 9.2) as the agent writes them: `id`, `event` and `data` on a line each. The client
 * and the dashboard use it, because `EventSource` cannot send a token.
 */

/**
 * Longest time without a byte: ms. The agent writes a line every 15 s. A machine that loses its power or its network closes no connection,
 * so only the silence shows the loss.
 */
const SILENCE_MS = 40_000;

interface EventBlock {
  readonly id?: string;
  /** Undefined for a block with an id alone. */
  readonly event?: string;
  readonly data: string;
}

/** Throws when the connection is lost. */
export async function* eventBlocks(body: ReadableStream<Uint8Array>): AsyncGenerator<EventBlock, void> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let text = "";
  let isSilent = false;
  const cancel = () => void reader.cancel().catch(() => {});
  try {
    for (;;) {
      const silence = setTimeout(() => {
        isSilent = true;
        cancel();
      }, SILENCE_MS);
      const { done, value } = await reader.read().finally(() => clearTimeout(silence));
      if (isSilent) throw new Error(`no data received from the agent for ${SILENCE_MS / 1000} s`);
      if (done) return;
      text += decoder.decode(value, { stream: true });
      const blocks = text.split("\n\n");
      text = blocks.pop()!;
      for (const block of blocks) yield parse(block);
    }
  } finally {
    cancel();
  }
}

function parse(block: string): EventBlock {
  const fields = block.split("\n").map((line) => {
    const at = line.indexOf(": ");
    return [line.slice(0, at), line.slice(at + 2)];
  });
  return { data: "", ...Object.fromEntries(fields.filter(([name]) => ["id", "event", "data"].includes(name!))) };
}
