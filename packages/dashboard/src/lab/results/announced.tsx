/** Tells screen readers what happens: every few seconds, because the text on the page can change many times a second. */
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";

const everyMs = 3000;

export function Announced({ text }: { readonly text: string }): JSX.Element {
  const latest = useRef(text);
  latest.current = text;
  const [said, say] = useState(text);
  useEffect(() => {
    const timer = setInterval(() => say(latest.current), everyMs);
    return () => clearInterval(timer);
  }, []);
  return (
    <p class="unseen" role="status">
      {said}
    </p>
  );
}
