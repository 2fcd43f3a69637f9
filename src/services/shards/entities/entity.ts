import { isPromise } from '../../../core/callback-results.ts';
import { ClosedError, InvalidOptionError, isQuorateError, TimeoutError } from '../../../core/errors.ts';
import { isUsersOwn } from '../../../core/outcome.ts';
import { linkAbort, runObserved, sleepInBackground } from '../../../core/waiting/index.ts';
import { RequestError } from '../../../host/requests/request.ts';
import type { ServedCall } from '../../../traffic/rpc/call-context.ts';
import { isReserved } from '../../../traffic/rpc/contract.ts';
import type { Guard } from '../../coordination/store.ts';
import { shardMovedError } from '../ownership.ts';
import type { HostedShard } from './hosted-shard.ts';
import type { EntityCloseReason, EntityContext } from './options.ts';
import { cycleError, Turn } from './turn.ts';
import { pack, unpack, type CallInput } from './wire.ts';

/** How long an entity's call waits in a queue before the search for a deadlock begins. Most get their turn sooner. */
const PROBE_AFTER_MS = 10;

/** A call that waits for its turn. */
interface QueuedCall extends PromiseWithResolvers<Turn> {
  readonly input: CallInput;
  readonly context: ServedCall;
}

/** A key in its owner's process. Runs the key's calls one at a time, and opens and closes the user's object. */
export class Entity {
  readonly key: string;
  readonly shard: HostedShard;
  /** `undefined` while the entity is idle. */
  turn: Turn | undefined = undefined;
  /** The fields of the `IdleList`. */
  older: Entity | undefined = undefined;
  newer: Entity | undefined = undefined;
  idleSince = 0;
  #queue: Set<QueuedCall> | undefined;
  #object: object | undefined;
  #context: OpenContext | undefined;

  constructor(key: string, shard: HostedShard) {
    this.key = key;
    this.shard = shard;
  }

  get path(): string {
    return `${this.shard.host.settings.name}/${this.key}`;
  }

  /** Runs a call, at once if the entity is idle. Returns the packed result, or a promise of it. */
  call(input: CallInput, context: ServedCall): unknown {
    if (this.turn === undefined) return this.#run(input, this.#beginTurn(input));
    return this.#enqueue(input, context).then((turn) => this.#run(input, turn));
  }

  /** Closes an idle entity. Calls that arrive meanwhile wait, and open it again. Never rejects. */
  async close(reason: EntityCloseReason): Promise<void> {
    await this.#closeObject(reason, this.#beginTurn());
    this.#endTurn();
  }

  /** Refuses the waiting calls, so that their callers send them to the next owner. */
  refuseQueued(): void {
    for (const call of this.#queue ?? []) this.#reject(call, this.shard.host.refuse(call.input, this.shard.number));
  }

  /** Whether a call from that entity runs or waits here. */
  hasCallFrom(path: string): boolean {
    const isQueued = this.#queue?.values().some(({ input }) => input[5]?.at(-1) === path);
    return isQueued === true || this.turn?.callers.at(-1) === path;
  }

  #beginTurn(input?: CallInput): Turn {
    const { host } = this.shard;
    if (this.turn === undefined) host.idle.delete(this);
    return (this.turn = new Turn(this, input?.[5], input?.[6]));
  }

  #endTurn(): void {
    this.turn!.end();
    const next = this.#firstWaiting();
    if (next !== undefined) {
      this.#dequeue(next);
      return next.resolve(this.#beginTurn(next.input));
    }
    this.turn = this.#queue = undefined;
    if (this.#object === undefined) this.shard.remove(this);
    else this.shard.host.becameIdle(this);
  }

  #enqueue(input: CallInput, context: ServedCall): Promise<Turn> {
    const { host } = this.shard;
    const queue = (this.#queue ??= new Set());
    const { maxQueued } = host.settings;
    this.#reportIfStuck();
    if (queue.size >= maxQueued) this.#firstWaiting();
    if (queue.size >= maxQueued)
      throw new RequestError(
        'overloaded',
        `${maxQueued} calls wait for ${this.path}; try again later, or raise maxQueued`,
      );
    const call = { ...Promise.withResolvers<Turn>(), input, context };
    queue.add(call);
    host.counts.queued++;
    const chain = input[5];
    if (chain !== undefined) void this.#refuseIfDeadlocked(call, chain);
    return call.promise;
  }

  /** Reports once per turn that it has kept calls waiting for longer than their timeout. Only a move ends such a turn. */
  #reportIfStuck(): void {
    const { host } = this.shard;
    const [turn, now, { timeoutMs }] = [this.turn!, host.clock.now(), host.settings];
    if (now - (turn.blocksSince ??= now) < timeoutMs) return;
    turn.blocksSince = Infinity;
    host.report(new TimeoutError(`a method of ${this.path}, for which other calls wait,`, timeoutMs), this.key);
  }

  async #refuseIfDeadlocked(call: QueuedCall, chain: readonly string[]): Promise<void> {
    const probeAfter = async (ms: number): Promise<readonly string[] | null> => {
      await sleepInBackground(this.shard.host.clock, ms);
      return this.#queue?.has(call) === true ? this.turn!.findCycle(chain, []) : null;
    };
    let cycle = await probeAfter(PROBE_AFTER_MS);
    // Several entities may find the cycle, and one refusal ends it. So all but the first by name wait and look again.
    if (cycle?.some((path) => path < this.path) === true) cycle = await probeAfter(10 * PROBE_AFTER_MS);
    if (cycle !== null) this.#reject(call, cycleError(cycle));
  }

  /** Returns the first call whose caller still waits, and drops those before it. */
  #firstWaiting(): QueuedCall | undefined {
    for (const call of this.#queue ?? []) {
      if (!call.context.isAbandoned) return call;
      const { code, message } = call.context.abandonedError();
      this.#reject(call, new RequestError(code, message, { outcome: 'failed' }));
    }
    return undefined;
  }

  #dequeue(call: QueuedCall): boolean {
    const wasQueued = this.#queue?.delete(call) === true;
    if (wasQueued) this.shard.host.counts.queued--;
    return wasQueued;
  }

  #reject(call: QueuedCall, error: unknown): void {
    if (this.#dequeue(call)) call.reject(error);
  }

  #run(input: CallInput, turn: Turn): unknown {
    let result: unknown;
    try {
      result = this.#runUserCode(turn, input[1], () =>
        this.#object ? this.#invoke(input) : this.#open().then(() => this.#invoke(input)),
      );
    } catch (error) {
      return this.#fail(error);
    }
    if (!isPromise(result)) return this.#succeed(result, input);
    return Promise.resolve(result).then(
      (value) => this.#succeed(value, input),
      (error: unknown) => this.#fail(error),
    );
  }

  /** Runs a method, or `close` for `null`. A simulation injects faults into it. */
  #runUserCode(turn: Turn, method: string | null, work: () => unknown): unknown {
    const { clock, settings } = this.shard.host;
    const describe = (): { code: string } => ({
      code: `${method === null ? 'the close' : `the method ${method}`} of ${settings.name}`,
    });
    return turn.run(() => runObserved(clock, describe, work));
  }

  #invoke([, name, args]: CallInput): unknown {
    const method: unknown = isReserved(name) ? undefined : Reflect.get(this.#object!, name);
    if (typeof method !== 'function')
      throw new RequestError('unknown-method', `${this.path} has no method ${name.slice(0, 64)}`);
    this.shard.host.counts.calls++;
    return Reflect.apply(method, this.#object, args.map(unpack));
  }

  /** Encodes the result within the turn, since it may be part of the state that the next call changes. */
  #succeed(value: unknown, [, method]: CallInput): unknown {
    let packed: unknown;
    try {
      this.shard.owned.requireValid();
      packed = pack(value);
    } catch (error) {
      return this.#fail(
        isQuorateError(error, 'not-encodable')
          ? new TypeError(`the result of ${method} cannot be sent: ${error.message}`)
          : error,
      );
    }
    this.#endTurn();
    return packed;
  }

  /** Only the user's own refusal says that the call changed nothing. After any other error, the object is replaced. */
  #fail(cause: unknown): never {
    const { shard } = this;
    const error = shard.isValid ? cause : shardMovedError(shard.number, cause);
    const isRefusal = isQuorateError(error) && isUsersOwn(error) && error.outcome === 'failed';
    const isCycle = isQuorateError(error, 'call-cycle');
    if (!isUsersOwn(error) && !isCycle) shard.host.report(error, this.key);
    if (isRefusal || this.#object === undefined) this.#endTurn();
    else {
      this.turn!.end();
      shard.feeds.publish(this.key, null); // the call may have stored a change, and not published it
      void this.close(shard.isValid ? 'failed' : 'lost');
    }
    throw isCycle ? new RequestError(error.code, error.message, { outcome: 'unknown' }) : error;
  }

  async #open(): Promise<void> {
    const { host, owned } = this.shard;
    await host.reserveSlot();
    const context = (this.#context = new OpenContext(this));
    try {
      owned.requireValid();
      const object: unknown = await host.settings.open!(this.key, context);
      if (Object(object) !== object)
        throw new InvalidOptionError('the result of open', object, 'an object with methods');
      this.#object = object as object;
    } catch (error) {
      context.close();
      host.releaseSlot();
      if (!this.shard.isValid || isUsersOwn(error) || isQuorateError(error, 'call-cycle')) throw error;
      host.report(error, this.key);
      throw new RequestError('open-failed', `${this.path} could not be opened; its owner's onError gets the reason`);
    }
    host.counts.opened++;
    owned.requireValid();
  }

  async #closeObject(reason: EntityCloseReason, turn: Turn): Promise<void> {
    const { host } = this.shard;
    const { close } = host.settings;
    try {
      if (close !== undefined) await this.#runUserCode(turn, null, () => Promise.try(close, this.#object!, reason));
    } catch (error) {
      host.report(error, this.key);
    }
    this.#context!.close();
    this.#object = this.#context = undefined;
    host.counts.closed[reason]++;
    host.releaseSlot();
  }
}

/** The context of one object, from its `open` to its `close`. */
class OpenContext implements EntityContext<unknown> {
  /** `undefined` once closed. */
  #entity: Entity | undefined;
  readonly #shard: HostedShard;
  #abort: { readonly controller: AbortController; readonly unlink: () => void } | undefined;

  constructor(entity: Entity) {
    this.#entity = entity;
    this.#shard = entity.shard;
  }

  get token(): bigint {
    return this.#shard.owned.token;
  }

  get guard(): Guard {
    return this.#shard.owned;
  }

  /** Created lazily, because a signal takes more memory than the rest of an entity. */
  get signal(): AbortSignal {
    if (this.#abort === undefined) {
      const controller = new AbortController();
      this.#abort = { controller, unlink: linkAbort(controller, [this.#shard.owned.signal]) };
      if (this.#entity === undefined) this.close();
    }
    return this.#abort.controller.signal;
  }

  readonly publish = (message: unknown): void => {
    if (this.#entity !== undefined) this.#shard.publish(this.#entity, message);
  };

  close(): void {
    this.#entity = undefined;
    this.#abort?.unlink();
    this.#abort?.controller.abort(new ClosedError('the entity', { outcome: 'unknown' }));
  }
}
