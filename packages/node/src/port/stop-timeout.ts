/** The time that a process has for its stop before its supervisor, such as Docker or PM2, kills it. */

/** Default times from the signal to SIGKILL: ms. */
const PM2_KILL_MS = 1600;
const DOCKER_KILL_MS = 10_000;

/** Nine tenths of the time after which the supervisor kills the process. PM2 passes its settings as variables. */
export function defaultTimeoutMs({ pm_id, kill_timeout, PM2_KILL_TIMEOUT }: NodeJS.ProcessEnv): number {
  return 0.9 * (pm_id === undefined ? DOCKER_KILL_MS : Number(kill_timeout) || Number(PM2_KILL_TIMEOUT) || PM2_KILL_MS);
}
