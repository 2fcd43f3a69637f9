/**
 * The idle time of a tunnel before TCP keep-alive probes start. It is shorter than the few minutes after which firewalls
 * and NATs drop an idle connection.
 */
export const KEEP_ALIVE_MS = 60_000;
