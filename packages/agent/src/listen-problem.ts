/** Why a server of the agent could not listen at an address, and what to do. */
export function listenProblem(error: unknown, where: string): string {
  const { code, message } = error as NodeJS.ErrnoException;
  switch (code) {
    case "EADDRINUSE":
      return `${where} is in use by another process; stop that process, or use another port (0 picks a free one)`;
    case "EADDRNOTAVAIL":
      return `${where} is not an address of this machine`;
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return `${where} cannot be resolved`;
    case "EACCES":
      return `cannot listen on ${where}: permission denied; use a port above 1023`;
    default:
      return `cannot listen on ${where}: ${message}`;
  }
}
