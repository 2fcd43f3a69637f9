/**
 * Registers the components ("parts") that the status page shows. It waits for those that are still opening, detects
 * each one's kind, and adds that kind's built-in checks, commands and events.
 */
import type { Clock } from '../../core/clock.ts';
import { InvalidOptionError, isQuorateError, QuorateError } from '../../core/errors.ts';
import { checkRecord } from '../../core/options.ts';
import { isError, reasonOf } from '../../core/reason.ts';
import type { Report } from '../../core/report.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { partsOf } from '../../services/app/create-app.ts';
import type { CoordinationStore } from '../../services/coordination/store.ts';
import type { Jobs } from '../../services/jobs/jobs.ts';
import type { Streams } from '../../services/stream/streams.ts';
import type { EventLog } from './events.ts';
import { serversKind } from './kinds/balancer.ts';
import { coordinationPart } from './kinds/coordination.ts';
import { isJobs, jobsPart } from './kinds/jobs.ts';
import { hasMethods, type PartExtensions, type Kind } from './kinds/kind.ts';
import { logKind } from './kinds/log.ts';
import { membershipKind } from './kinds/membership.ts';
import { consumerKind, entitiesKind, isStreams, shardsKind, streamsPart } from './kinds/streams.ts';
import { supervisorKind } from './kinds/supervisor.ts';
import { commitKind, transactionsKind } from './kinds/transactions.ts';
import type { Part } from './part.ts';
import { jobViews } from './views/jobs.ts';
import { streamViews } from './views/streams.ts';

/**
 * The parts to show, by the names used on the page and in URLs. Pass a promise for a part that is still opening. The
 * startup probe fails until the promise resolves; if it rejects, the other probes fail too.
 *
 * A rejection is also reported.
 */
export type Parts = Readonly<Record<string, Part | Promise<Part>>>;

/** Like {@link Parts}, but also accepts the `Jobs` from `quorate/jobs` and the `Streams` from `quorate/stream`. */
export type PartsOrEngines = Readonly<Record<string, Part | Jobs | Streams | Promise<Part | Jobs | Streams>>>;

/** A {@link Part} extended with the built-in support for its kind. */
export interface ExtendedPart extends Part, Pick<PartExtensions, 'details' | 'views'> {
  readonly kind: string;
  readonly commands: NonNullable<Part['commands']>;
  readonly checks: NonNullable<Part['checks']>;
}

const kinds: readonly Kind[] = [
  logKind,
  membershipKind,
  serversKind,
  transactionsKind,
  commitKind,
  supervisorKind,
  consumerKind,
  shardsKind,
  entitiesKind,
];

/**
 * Adds the built-in checks, commands and events for a part's kind, unless the part defines its own.
 *
 * @throws InvalidOptionError
 */
function extendPart(name: string, part: Part | Jobs | Streams, { clock, hidesPayloads }: PartListeners): ExtendedPart {
  if (isJobs(part)) return withExtensions(jobsPart(part, clock, hidesPayloads), { views: jobViews(part) });
  if (isStreams(part)) return withExtensions(streamsPart(part, clock, hidesPayloads), { views: streamViews(part) });
  // Only a promise brings an app here. As a single part, it would pass the probes without the checks of its parts.
  if (partsOf(part) !== undefined)
    throw new InvalidOptionError(`parts.${name}`, 'a promise of an app', 'the app itself; await openApp first');
  if (!hasMethods<Part>(part, 'status')) {
    if (hasMethods<CoordinationStore>(part, 'list', 'openSession')) return withExtensions(coordinationPart(part), {});
    throw new InvalidOptionError(`parts.${name}`, part, 'an object with status(), or a promise of one');
  }
  for (const kind of kinds) {
    const extensions = kind.extend(part, clock);
    if (extensions !== null) return withExtensions(part, { kind: kind.kind, ...extensions });
  }
  return withExtensions(part, {});
}

function withExtensions(part: Part, extensions: Partial<ExtendedPart>): ExtendedPart {
  const {
    kind = 'other',
    commands = {},
    checks = {},
    events,
    verdict,
    details,
  } = { ...extensions, ...definedFieldsOf(part) };
  const status = extensions.status ?? (() => part.status());
  return {
    kind,
    commands,
    checks,
    ...(events && { events }),
    ...(verdict && { verdict }),
    ...(details && { details }),
    ...(extensions.views && { views: extensions.views }),
    ...(part.isUnlisted && { isUnlisted: part.isUnlisted }),
    status,
  };
}

/** The optional fields that a part defines itself. */
function definedFieldsOf({ kind, commands, checks, events, verdict }: Part): Omit<Part, 'status'> {
  const fields = { kind, commands, checks, events, verdict };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}

/** The dependencies and lifecycle callbacks of a {@link NamedPart}. */
interface PartListeners {
  readonly clock: Clock;
  /** Whether a status omits the payloads of dead jobs and dead letters. */
  readonly hidesPayloads?: boolean;
  readonly events: EventLog;
  readonly opened: (part: object) => void;
  readonly failed: Report<[part: string]>;
}

/** A part and its name. The part may still be opening. */
export class NamedPart {
  readonly name: string;
  /** `null` until the part is open. */
  part: ExtendedPart | null = null;
  /** The error, if the part failed to open. */
  failure: Error | null = null;
  #unsubscribe = (): void => {};
  readonly #lifetime = new Lifetime('the inspected part');

  constructor(name: string, partOrPromise: PartsOrEngines[string], listeners: PartListeners) {
    const { events, opened, failed } = listeners;
    this.name = name;
    const open = (part: Part | Jobs | Streams): void => {
      if (this.#lifetime.isClosed) return;
      this.part = extendPart(name, part, listeners);
      this.#unsubscribe = this.part.events?.((event) => events.add(name, event)) ?? this.#unsubscribe;
      opened(part);
    };
    if (!hasMethods<Promise<Part | Jobs | Streams>>(partOrPromise, 'then')) {
      open(partOrPromise);
      return;
    }
    partOrPromise.then(open).catch((error: unknown) => {
      this.failure = isError(error) ? error : new Error(reasonOf(error));
      events.add(name, { name: 'not-opened', message: `the part could not be opened: ${reasonOf(error)}` });
      if (!this.#lifetime.isClosed) failed(error, name);
    });
  }

  /**
   * Returns the part, which must have finished opening.
   *
   * @throws QuorateError with code `opening`, or the error with which the part failed to open
   */
  require(): ExtendedPart {
    if (this.part !== null) return this.part;
    if (this.failure !== null) throw this.failure;
    throw new QuorateError('opening', 'the part is still opening; try again in a moment');
  }

  close(): void {
    void this.#lifetime.close();
    this.#unsubscribe();
  }
}

/** Returns the cluster member behind a `Jobs` or `Streams` on the embedded engine, or else `undefined`. */
export function memberOf(part: unknown): Part | undefined {
  const { member } = isJobs(part) || isStreams(part) ? (part as { readonly member?: unknown }) : {};
  return hasMethods<Part>(member, 'status') ? member : undefined;
}

/**
 * Whether two objects represent the same cluster member. Also compares `node`, because the parts of an app wrap the
 * same member in different objects.
 */
function isSameMember(member: object, other: unknown): boolean {
  return other === member || ('node' in member && member.node === (Object(other) as { node?: unknown }).node);
}

/** Part names appear in URLs, so they must be URL-safe. */
const NAME = /^[\w.-]{1,64}$/;

/**
 * Adds all parts to `registry`, in order. If a job or stream engine is hosted by a cluster member in this process, that
 * member is added too, as `NAME.member`.
 *
 * @throws InvalidOptionError
 */
export function openParts(parts: PartsOrEngines, registry: Map<string, NamedPart>, listeners: PartListeners): void {
  const entries = checkRecord('parts', parts, 'an object of named parts, such as { member }');
  for (const [name] of entries) {
    if (!NAME.test(name)) throw new InvalidOptionError('parts', name, 'names of letters, digits, _, . and -');
  }
  const add = (name: string, partOrPromise: PartsOrEngines[string]): void => {
    const opened = (part: object): void => {
      listeners.opened(part);
      const member = memberOf(part);
      if (member !== undefined && !Object.values(parts).some((other) => isSameMember(member, other)))
        add(`${name}.member`, member);
    };
    registry.set(name, new NamedPart(name, partOrPromise, { ...listeners, opened }));
  };
  for (const [name, part] of entries) add(name, part);
}

/** The error fields that are reported to clients. */
export function toErrorFields(error: unknown): { readonly code: string; readonly message: string } {
  const code = isQuorateError(error) ? error.code : 'error';
  return { code, message: reasonOf(error) };
}
