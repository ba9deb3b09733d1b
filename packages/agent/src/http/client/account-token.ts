/**
 * Reads the account's HTTP token, which `accountSecret` of the node defines. The client also runs in browsers, so this file imports
 * nothing. It never creates the account's secret file: an agent that accepts the token has done that.
 */

/** Undefined for an agent beyond loopback, in a browser, and if the account has no readable secret file. */
export function accountToken(url: string): string | undefined {
  const node = globalThis.process;
  if (node?.getBuiltinModule === undefined || !isLoopbackUrl(url)) return undefined;
  try {
    const { readFileSync, statSync } = node.getBuiltinModule("node:fs");
    const folder = `${node.getBuiltinModule("node:os").homedir()}/.hearsay`;
    // The file of an account that shares its home directory with another account.
    const further = `${folder}-${node.geteuid?.()}/secret`;
    const stats = statSync(further, { throwIfNoEntry: false });
    const path = stats && stats.uid === node.geteuid?.() ? further : `${folder}/secret`;
    const secret = Buffer.from(readFileSync(path, "latin1").trim(), "hex");
    return node.getBuiltinModule("node:crypto").createHmac("sha256", secret).update("http").digest("hex");
  } catch {
    // The agent's answer says that the token is missing.
    return undefined;
  }
}

/** `URL` normalises IP addresses. */
function isLoopbackUrl(url: string): boolean {
  return URL.canParse(url) && /^(localhost|127(\.\d+){3}|\[::1\])$/.test(new URL(url).hostname);
}
