/**
 * Detects relays that read the same outbox but send to different destinations (targets). Each message goes to only one
 * relay, so each destination would silently miss some messages.
 */
import { INTERNALS } from '../../../core/copies.ts';
import { crc32 } from '../../../core/crc32.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { encoder } from '../../../core/utf8.ts';
import type { Database } from '../../../engines/sql/database.ts';
import type { MessageTable } from './message-table.ts';

/** Metadata that a built-in send function provides to its relay. */
interface Adapter {
  /** The name of the destination. */
  readonly target: string;
  /** Called when a relay starts. The relay calls the returned function when it stops. */
  readonly use?: () => () => Promise<void>;
}

type Send = (...values: never[]) => unknown;

/** Registers a send function as a built-in adapter. */
export function asAdapter<Marked extends Send>(send: Marked, adapter: Adapter): Marked {
  return Object.defineProperty(send, INTERNALS, { value: adapter });
}

/** A relay's destination, in a form that relays can compare. */
interface Target {
  /** A name that is stable across processes and versions. */
  readonly name: string;
  readonly adapter: Adapter | undefined;
}

/** A valid target name. It must fit within a relay's name, which has at most 128 characters. */
const TARGET_NAME_PATTERN = /^[!-~]([ -~]{0,78}[!-~])?$/;

/**
 * The name that relays without a target share. The space makes it sort before every valid name. Previous release: its
 * unnamed relays never withdraw, so they must win a tie.
 */
const UNNAMED = ' (no target)';

/**
 * Identifies where a relay sends messages.
 *
 * @param option - the `target` option
 * @throws InvalidOptionError if `option` is not a valid name
 */
export function resolveTarget(send: Send, option: string | undefined): Target {
  if (option !== undefined && !(typeof option === 'string' && TARGET_NAME_PATTERN.test(option)))
    throw new InvalidOptionError('target', option, '1 to 80 printable ASCII characters, without a space at either end');
  const adapter = (send as { readonly [INTERNALS]?: Adapter })[INTERNALS];
  const name = option ?? (adapter === undefined ? UNNAMED : toValidName(adapter.target));
  return { name, adapter };
}

function toValidName(name: string): string {
  return TARGET_NAME_PATTERN.test(name) ? name : `${name.slice(0, 70).replace(/[^ -~]/g, '?')}#${checksumOf(name)}`;
}

function checksumOf(text: string): string {
  return crc32(encoder.encode(text)).toString(16);
}

const REMEDY =
  'each message goes to one relay only. For several receivers, relay to a stream with a group for each. ' +
  'If both send to the same place, give both the same option target';

function conflictError(table: string, ownTarget: string, other: string): QuorateError {
  return new QuorateError(
    'relay-conflict',
    `${table} has a relay to "${other.trim()}", but this relay sends to "${ownTarget.trim()}": ${REMEDY}`,
  );
}

/** A relay of this process. */
export interface LocalRelay {
  readonly table: string;
  readonly target: Pick<Target, 'name'>;
}

/**
 * Checks a new relay against the other relays in this process. Different functions may share a destination, so only
 * names can conflict.
 *
 * @returns the database's set of running relays, to which the caller must add the new relay while it runs
 * @throws QuorateError with code `relay-conflict`
 */
export function checkLocalRelays(database: Database, relay: LocalRelay): Set<LocalRelay> {
  const relays = (database.localRelays ??= new Set());
  const { name } = relay.target;
  for (const { table, target } of relays) {
    if (table === relay.table && target.name !== name) throw conflictError(table, name, target.name);
  }
  return relays;
}

/**
 * Detects relays in any process that have a different target. Each relay appends its target to its name in the lease
 * table.
 */
export class TargetGuard {
  /** The suffix of this relay's name. */
  readonly suffix: string;
  readonly #table: string;
  readonly #target: Target;

  constructor(table: MessageTable, target: Target) {
    this.suffix = ` to ${target.name}`;
    this.#table = table.name;
    this.#target = target;
  }

  /**
   * A relay may not join relays with a different target. If two joined simultaneously, the target that sorts first
   * wins.
   *
   * @param relays - the names of the live relays
   * @returns an error if this relay must not take messages
   */
  objection(relays: readonly string[], hasJoined: boolean): Error | undefined {
    const ownTarget = this.#target.name;
    // Previous release: a relay without a target has no suffix.
    const names = relays.map((relay) => / to (.+)$/.exec(relay)?.[1] ?? UNNAMED);
    const otherTarget = names.find((name) => (hasJoined ? name < ownTarget : name !== ownTarget));
    return otherTarget === undefined ? undefined : conflictError(this.#table, ownTarget, otherTarget);
  }
}
