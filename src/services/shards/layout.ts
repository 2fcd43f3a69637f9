/** How a shard set is stored in the coordination store, and the local view that each process keeps of those keys. */
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { hashKey32 } from '../../hashing/key.ts';
import type { CallOptions } from '../../host/requests/call-options.ts';
import { checkName } from '../coordination/checks.ts';
import type { Entry } from '../coordination/entry.ts';
import type { CoordinationStore, WatchEvent } from '../coordination/store.ts';
import type { Preferences } from './plan.ts';

/** A process that can own shards. */
export interface ShardMember {
  readonly id: string;
  /** The address at which calls reach the process; `null` if the process gave no address. */
  readonly address: string | null;
}

/** Identifies one run of a process on a Linux machine, so that a later run can tell whether it has ended. */
export interface RunMarker {
  /** The kernel's boot id. */
  readonly boot: string;
  /** The network namespace. */
  readonly network: string;
  /** The random name of a socket that the run holds until it ends. */
  readonly socket: string;
  /** Whether the member's address is an IP address of its own network interface, other than loopback. */
  readonly hasIp: boolean;
}

/**
 * The value stored in a member's key and in the keys of its shards. `term` identifies the member's store session, which
 * tells two processes with the same `id` apart.
 */
export interface ShardMemberRecord extends ShardMember {
  readonly term: string;
  readonly run?: RunMarker | undefined;
  /**
   * The member's preferences for shard assignment. Present only in a member's key.
   */
  readonly prefers?: Preferences | undefined;
}

/** The value of a shard's key. The token is the key's revision. */
export interface ListedOwner extends ShardMemberRecord {
  readonly token: bigint;
}

/** The stored name of the hash that {@link shardOf} uses, so that a later version can keep or reject it. */
export const HASH = 'murmur3';

/** The shard of a key: the same in all processes and versions. */
export function shardOf(key: string, count: number): number {
  return count === 1 ? 0 : hashKey32(key) % count;
}

/**
 * The key prefix of a shard set. Below it are `layout`, and the session-bound keys `members/TERM` and `owners/SHARD`.
 */
export function prefixOf(name: string): string {
  return `shards/${checkName(name)}/`;
}

/** The settings that all processes of a shard set must agree on. */
export interface Layout {
  readonly name: string;
  readonly count: number;
}

function textOf({ count }: Layout): string {
  return JSON.stringify({ count, hash: HASH });
}

/**
 * Checks that the stored shard count and hash match this process's settings.
 *
 * @throws QuorateError with code `layout-differs`
 */
export function requireLayout(layout: Layout, stored: string | undefined): void {
  if (stored === undefined || stored === textOf(layout)) return;
  const problem = `the shards ${layout.name} are stored as ${stored}, not ${textOf(layout)}`;
  const remedy = 'use the stored count or another name; otherwise a key would have two owners';
  throw new QuorateError('layout-differs', `${problem}; ${remedy}`);
}

/** Stores the number of shards, or compares it with the stored one. @throws QuorateError with code `layout-differs` */
export async function agreeOnLayout(store: CoordinationStore, layout: Layout, options: CallOptions): Promise<void> {
  const key = `${prefixOf(layout.name)}layout`;
  const stored = await store.get(key, options);
  if (stored !== null) return requireLayout(layout, stored.text);
  try {
    await store.put(key, textOf(layout), { ...options, ifRevision: 0n });
  } catch (error) {
    if (!isQuorateError(error, 'conflict')) throw error;
    await agreeOnLayout(store, layout, options);
  }
}

/** A local copy of a shard set's keys in the store. */
export class ShardView {
  /** The live members, keyed by their per-session id (`term`). */
  readonly members = new Map<string, ShardMemberRecord & { readonly revision: bigint }>();
  /** The owner of each shard. */
  readonly owners = new Map<number, ListedOwner>();
  layout: string | undefined;
  readonly #prefix: string;

  constructor(name: string) {
    this.#prefix = prefixOf(name);
  }

  /** Reads the current view from the store. */
  static async read(store: CoordinationStore, name: string, options: CallOptions): Promise<ShardView> {
    const view = new ShardView(name);
    view.apply({ type: 'resync', ...(await store.list(prefixOf(name), options)) });
    return view;
  }

  apply(event: WatchEvent): void {
    if (event.type === 'delete') return this.#set(event.key, undefined);
    if (event.type === 'put') return this.#set(event.entry.key, event.entry);
    this.members.clear();
    this.owners.clear();
    this.layout = undefined;
    for (const entry of event.entries) this.#set(entry.key, entry);
  }

  #set(key: string, entry: Entry | undefined): void {
    const [kind, name = ''] = key.slice(this.#prefix.length).split('/');
    if (kind === 'layout') this.layout = entry?.text;
    else if (kind === 'members') {
      const record = entry && { ...parseRecord(entry), revision: entry.revision };
      if (record?.term === name) this.members.set(name, record);
      else this.members.delete(name);
    } else if (kind === 'owners') {
      if (entry === undefined) this.owners.delete(Number(name));
      else this.owners.set(Number(name), { ...parseRecord(entry), token: entry.revision });
    }
  }
}

function preferencesOf(stored: unknown): Preferences | undefined {
  const { declines } = Object(stored) as { declines?: unknown };
  return typeof declines === 'object' && declines !== null ? (stored as Preferences) : undefined;
}

function runOf(stored: unknown): RunMarker | undefined {
  const { boot, network, socket, hasIp } = Object(stored) as Partial<Record<keyof RunMarker, unknown>>;
  const isValid = typeof boot === 'string' && typeof network === 'string' && typeof socket === 'string';
  return isValid ? { boot, network, socket, hasIp: hasIp === true } : undefined;
}

/**
 * Parses a stored member record. A value that quorate did not write matches no member's session, so it blocks its shard
 * until the key is deleted.
 */
function parseRecord({ text }: Entry): ShardMemberRecord {
  try {
    const { id, address, term, run, prefers } = JSON.parse(text) as Partial<Record<keyof ShardMemberRecord, unknown>>;
    return {
      id: String(id),
      address: typeof address === 'string' ? address : null,
      term: String(term),
      run: runOf(run),
      prefers: preferencesOf(prefers),
    };
  } catch {
    return { id: '', address: null, term: '' };
  }
}
