/**
 * Coordinates version downloads in a fleet. A deploy writes a download request to the store, each host's agent
 * downloads the version and reports the result in `fetched`, and the upgrade starts once all have succeeded.
 */
import { QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Agent } from '../agent/agent.ts';
import { targetVersionOf, type Download, type FleetRecord, type FleetView } from './view.ts';

/** How many earlier versions' sources are kept, so that a new host can download one if an operator redeploys it. */
const MAX_OLD_SOURCES = 10;

/** The names of the programs that the plan gives a host. */
function programsOnHost({ plan }: FleetView, host: string): string[] {
  return Object.keys(plan.programs).filter((name) => plan.programs[name]!.hosts.includes(host));
}

/**
 * Whether a download has finished on all running agents that have programs in the plan.
 *
 * @throws QuorateError with code `no-such-version` if an agent's download failed or its release cannot download, or
 *   `no-agent` if no agent is running
 */
export function isFetched(view: FleetView, id: string): boolean {
  const hosts = [...view.hosts].filter(([host]) => programsOnHost(view, host).length > 0);
  if (hosts.length === 0) throw new QuorateError('no-agent', 'no host of the plan has a running agent; start one');
  for (const [host, { fetched }] of hosts) {
    const failure = fetched[id];
    if (typeof failure === 'string') throw new QuorateError('no-such-version', `${host}: ${failure}`);
  }
  return hosts.every(([, { fetched }]) => fetched[id] === null);
}

/** Adds the source of the version being rolled out to a record. Keeps the sources that a rollback needs. */
export function withSource(record: FleetRecord, download: Download): FleetRecord {
  const rollbackVersions = Object.values(record.rollout!.from);
  const others = (record.sources ?? []).filter(({ version }) => version !== download.version);
  const kept = others.filter(
    ({ version }, index) => rollbackVersions.includes(version) || index >= others.length - MAX_OLD_SOURCES,
  );
  return { ...record, sources: [...kept, download] };
}

/** The downloads of one host of a fleet. */
export class HostFetches {
  readonly #agent: Agent;
  readonly #host: string;
  readonly #downloads = new Map<string, { readonly end: AbortController; failure?: string | null }>();

  constructor(agent: Agent, host: string) {
    this.#agent = agent;
    this.#host = host;
  }

  /** Starts the downloads of pending deploys, and cancels the downloads of deploys that have ended. */
  follow(view: FleetView): void {
    for (const id of this.#downloads.keys()) if (view.fetches?.has(id) !== true) this.#drop(id);
    for (const [id, download] of view.fetches ?? [])
      if (!this.#downloads.has(id) && programsOnHost(view, this.#host).length > 0) void this.#fetch(id, download);
  }

  async #fetch(id: string, download: Download): Promise<void> {
    const end = new AbortController();
    this.#downloads.set(id, { end });
    const failure = await this.#agent
      .fetch(download.version, download, { signal: end.signal })
      .then(() => null, reasonOf);
    if (!end.signal.aborted) this.#downloads.set(id, { end, failure });
  }

  #drop(id: string): void {
    this.#downloads.get(id)!.end.abort();
    this.#downloads.delete(id);
  }

  /** The result of each finished download, by id: the reason for the failure, or `null` for success. */
  get results(): Record<string, string | null> {
    return Object.fromEntries(
      [...this.#downloads].flatMap(([id, { failure }]) => (failure === undefined ? [] : [[id, failure]])),
    );
  }

  /** A version that this host should run, does not have, and can download. */
  missing(view: FleetView): Download | undefined {
    const isNeeded = (version: string): boolean =>
      programsOnHost(view, this.#host).some((name) => targetVersionOf(view, this.#host, name) === version);
    return view.record.sources?.find(({ version }) => isNeeded(version) && this.#agent.downloads.lacks(version));
  }

  close(): void {
    for (const id of this.#downloads.keys()) this.#drop(id);
  }
}
