import { crc32 } from '../../../base/core/crc32.js';
import { InvalidOptionError, QuorateError } from '../../../base/core/errors.js';
import { encoder } from '../../../base/core/utf8.js';
import type { Database } from '../../../io/sql/database.js';
import type { MessageTable } from './message-table.js';

/** What a send function of this library tells its relay. */
interface Adapter {
  /** Where it sends. */
  readonly target: string;
  /** Called when a relay starts. The relay calls the result at its end. */
  readonly use?: () => () => Promise<void>;
}

type Send = (...values: never[]) => unknown;

const adapters = /* @__PURE__ */ new WeakMap<Send, Adapter>();

/** Marks a send function as one of this library. */
export function asAdapter<Marked extends Send>(send: Marked, adapter: Adapter): Marked {
  adapters.set(send, adapter);
  return send;
}

/** Where a relay sends, as far as relays can compare that. */
interface Target {
  /** The same in all processes and versions of a program; `undefined` if it has none. */
  readonly name: string | undefined;
  readonly adapter: Adapter | undefined;
}

/** A name fits into the name of a relay, which has at most 128 characters. */
const NAME = /^[!-~]([ -~]{0,78}[!-~])?$/;

/**
 * Identifies where a relay sends messages.
 *
 * @param given - the option `target`
 * @throws InvalidOptionError if `given` is not a valid name
 */
export function targetOf(send: Send, given: string | undefined): Target {
  if (given !== undefined && !(typeof given === 'string' && NAME.test(given)))
    throw new InvalidOptionError('target', given, '1 to 80 printable ASCII characters, without a space at either end');
  const adapter = adapters.get(send);
  const name = given ?? (adapter && fitted(adapter.target));
  return { name, adapter };
}

function fitted(name: string): string {
  return NAME.test(name) ? name : `${name.slice(0, 70).replace(/[^ -~]/g, '?')}#${checksumOf(name)}`;
}

function checksumOf(text: string): string {
  return crc32(encoder.encode(text)).toString(16);
}

const REMEDY =
  'each message goes to one relay only. For several receivers, relay to a stream with a group for each. ' +
  'If both send to the same place, give both the same option target';

function conflict(table: string, mine: string, other: string): QuorateError {
  return new QuorateError(
    'relay-conflict',
    `${table} has a relay to "${other}", but this relay sends to "${mine}": ${REMEDY}`,
  );
}

/** A relay of this process. */
export interface LocalRelay {
  readonly table: string;
  readonly target: Target;
}

const localRelays = /* @__PURE__ */ new WeakMap<Database, Set<LocalRelay>>();

/**
 * Compares a new relay with those of this process. Different functions may send to one place, so only names can conflict.
 *
 * @returns the relays of the database: keep the new one there while it runs
 * @throws QuorateError with code `relay-conflict`
 */
export function checkLocalRelays(database: Database, relay: LocalRelay): Set<LocalRelay> {
  const relays = localRelays.get(database) ?? new Set();
  localRelays.set(database, relays);
  const { name } = relay.target;
  for (const { table, target } of relays) {
    if (table !== relay.table || name === undefined || target.name === undefined) continue;
    if (target.name !== name) throw conflict(table, name, target.name);
  }
  return relays;
}

/**
 * Compares a relay with those of all processes. Each has its target at the end of its name in the table of leases, where released versions
 * take it for a part of the name. A relay without a target conflicts with none.
 */
export class Rivals {
  /** The end of the name of this relay. */
  readonly suffix: string;
  readonly #table: string;
  readonly #target: Target;

  constructor(table: MessageTable, target: Target) {
    this.suffix = target.name === undefined ? '' : ` to ${target.name}`;
    this.#table = table.name;
    this.#target = target;
  }

  /**
   * A relay does not join those of another target. If two joined at the same moment, the target that sorts first stays.
   *
   * @param relays - the names of those that live
   * @returns why this relay must take no messages, if so
   */
  objection(relays: readonly string[], hasJoined: boolean): Error | undefined {
    const mine = this.#target.name;
    if (mine === undefined) return undefined;
    const names = relays.flatMap((relay) => / to (.+)$/.exec(relay)?.[1] ?? []);
    const rival = names.find((name) => (hasJoined ? name < mine : name !== mine));
    return rival === undefined ? undefined : conflict(this.#table, mine, rival);
  }
}
