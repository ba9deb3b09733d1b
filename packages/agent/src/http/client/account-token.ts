/**
 * Reads the account's HTTP token, which `accountSecret` of the node defines. The client also runs in browsers, so this file imports
 * nothing. It never creates the account's secret file: an agent that accepts the token has done that.
 */

/** Undefined for an agent beyond loopback, in a browser, and if the account has no readable secret file. */
export function accountToken(url: string): string | undefined {
  const node = globalThis.process;
  if (node?.getBuiltinModule === undefined || !isLoopbackUrl(url)) return undefined;
  try {
    const path = `${node.getBuiltinModule("node:os").homedir()}/.hearsay/secret`;
    const secret = Buffer.from(node.getBuiltinModule("node:fs").readFileSync(path, "latin1").trim(), "hex");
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
