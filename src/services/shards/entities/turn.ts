/** Tracks which entity the running code belongs to, and which entities it waits for, to refuse cycles of calls. */
import { shared } from '../../../core/copies.ts';
import { createAsyncStorage } from '../../../core/system.ts';
import { RequestError } from '../../../host/requests/request.ts';

/** One storage for all kinds of entities, since a cycle can pass through several. */
// eslint-disable-next-line no-restricted-syntax -- a turn reaches the user's calls only through the async context
const storage = /* @__PURE__ */ shared('entityTurns', /* @__PURE__ */ createAsyncStorage<Turn>());

/** The entity that takes a turn. */
interface TurnTaker {
  /** `name/key` */
  readonly path: string;
  readonly shard: { readonly isReleasing: boolean };
}

/** The calls that a turn has made to one entity. */
export interface NestedCalls {
  /** Asks that entity to continue {@link Turn.findCycle}, if a call is unanswered. */
  probe(chain: readonly string[], path: readonly string[]): Promise<readonly string[] | null>;
}

/** The time in which an entity runs one call, or its `close`. */
export class Turn {
  isRunning = true;
  /** When a call first had to wait for this turn. */
  blocksSince: number | undefined;
  /** The entities whose calls led to this turn, the outermost first. */
  readonly callers: readonly string[];
  readonly #entity: TurnTaker;
  readonly #callerHoldsUpMove: boolean;
  #calls: Set<NestedCalls> | undefined;
  #ended: PromiseWithResolvers<void> | undefined;

  constructor(entity: TurnTaker, callers: readonly string[] = [], callerHoldsUpMove = false) {
    this.#entity = entity;
    this.callers = callers;
    this.#callerHoldsUpMove = callerHoldsUpMove;
  }

  /** The turn that the running code belongs to. A timer that outlives its turn belongs to none. */
  static get current(): Turn | undefined {
    const turn = storage?.getStore();
    return turn?.isRunning === true ? turn : undefined;
  }

  /** The entities that wait for a call that this turn makes. */
  get chain(): readonly string[] {
    return [...this.callers, this.#entity.path];
  }

  /** Whether the handover of a shard waits for this turn. */
  get holdsUpMove(): boolean {
    return this.#callerHoldsUpMove || this.#entity.shard.isReleasing;
  }

  get calls(): Set<NestedCalls> {
    return (this.#calls ??= new Set());
  }

  /** Resolves when a running turn ends. */
  get ended(): Promise<void> {
    return (this.#ended ??= Promise.withResolvers()).promise;
  }

  end(): void {
    this.isRunning = false;
    this.#ended?.resolve();
  }

  run<Result>(work: () => Result): Result {
    return storage === undefined ? work() : storage.run(this, work);
  }

  /**
   * Finds a deadlock between calls that began separately, by edge chasing (Chandy, Misra and Haas): it follows the
   * unanswered calls of this turn, from entity to entity. Returns the cycle if that leads to an entity in `chain`.
   */
  async findCycle(chain: readonly string[], path: readonly string[]): Promise<readonly string[] | null> {
    const own = this.#entity.path;
    if (chain.includes(own)) return cycleOf([...chain, ...path], own);
    if (path.includes(own)) return null; // a cycle of other calls, which their own probes find
    const cycles = await Promise.all(Array.from(this.calls, (call) => call.probe(chain, [...path, own])));
    return cycles.find((cycle) => cycle !== null) ?? null;
  }
}

/** The cycle that arises when the last entity of a chain calls an earlier one. */
export function cycleOf(chain: readonly string[], called: string): readonly string[] {
  return [...chain.slice(chain.indexOf(called)), called];
}

/** The error of a call that would wait for itself. */
export function cycleError(cycle: readonly string[]): RequestError {
  const remedy =
    'pass the data as an argument or a result, or use get(key, { detached: true }) for a call that no method awaits';
  return new RequestError('call-cycle', `these entities would wait for each other: ${cycle.join(' -> ')}; ${remedy}`);
}
