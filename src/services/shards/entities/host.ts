import type { Cancel, Clock } from '../../../core/clock.ts';
import type { Report } from '../../../core/report.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';
import { RequestError } from '../../../host/requests/request.ts';
import type { ServedCall } from '../../../traffic/rpc/call-context.ts';
import { implement, type Implementation } from '../../../traffic/rpc/routes.ts';
import { shardOf } from '../layout.ts';
import type { OwnedShard } from '../ownership.ts';
import { AttemptLog } from './attempt-log.ts';
import type { Entity } from './entity.ts';
import { HostedShard } from './hosted-shard.ts';
import { IdleList } from './idle-list.ts';
import type { EntitySettings } from './options.ts';
import { entityService, notOwnerError, type CallInput, type ProbeInput } from './wire.ts';

/** How often idle entities and feeds are looked for. */
const SWEEP_MS = 1000;

const DUPLICATE_DELAY_MS = 500;

/** How many entities close at the same time. A `close` may write, and a shard may have many entities. */
const MAX_CLOSING = 256;

/** The most bytes of messages in one answer, and the space that is left for its envelope. */
const [MAX_MESSAGE_BYTES, ENVELOPE_BYTES] = [1 << 20, 1024];

/** The owner's side: takes the calls for this process's shards, and closes entities that are idle or moving. */
export class EntityHost {
  readonly settings: EntitySettings;
  readonly clock: Clock;
  readonly report: Report<[key: string]>;
  readonly maxMessageBytes: number;
  readonly idle = new IdleList();
  readonly counts = {
    open: 0,
    queued: 0,
    calls: 0,
    published: 0,
    opened: 0,
    closed: { idle: 0, limit: 0, moved: 0, lost: 0, failed: 0 },
  };
  readonly #count: number;
  readonly #shards = new Map<number, HostedShard>();
  readonly #attempts = new AttemptLog();
  #closing = 0;
  #isLastAndClosing = false;
  #cancelSweep: Cancel | undefined;

  constructor(settings: EntitySettings, count: number, clock: Clock, report: Report<[key: string]>) {
    this.settings = settings;
    this.clock = clock;
    this.report = report;
    this.#count = count;
    const { maxBytes } = settings.transport.channel(settings.channel).supports;
    this.maxMessageBytes = Math.min(MAX_MESSAGE_BYTES, maxBytes - ENVELOPE_BYTES);
  }

  get service(): Implementation {
    return implement(entityService, {
      call: (input, context) => this.#call(input, context as ServedCall),
      probe: (input) => this.#probe(input),
      watch: (input, { from }) => this.#hosted(input.shard).feeds.watch(from, input),
      poll: (input, { from }) => this.#hosted(input.shard).feeds.poll(from, input),
    });
  }

  /** The `run` of a shard. */
  async serve(owned: OwnedShard): Promise<void> {
    const shard = new HostedShard(this, owned);
    this.#shards.set(owned.shard, shard);
    if (this.#cancelSweep === undefined) this.#sweep();
    await shard.serve();
    this.#shards.delete(owned.shard);
    if (this.#shards.size === 0) this.#cancelSweep = void this.#cancelSweep?.();
  }

  /**
   * Waits for the running turns, while this process still owns the entities that they may call.
   *
   * @param ownCalls - given if no other process could take those calls. Other processes' calls are then refused, and this
   * waits until all calls have ended
   */
  async finishTurns(ownCalls?: Promise<void>): Promise<void> {
    this.#isLastAndClosing = ownCalls !== undefined;
    await ownCalls;
    let turns;
    do {
      const entities = this.#shards.values().flatMap((shard) => shard.entities.values());
      turns = await Promise.all(entities.flatMap(({ turn }) => (turn === undefined ? [] : [turn.ended])));
    } while (this.#isLastAndClosing && turns.length > 0);
  }

  /** Records that a call is refused, so that the calls behind it are refused too. Returns its error. */
  refuse([, , , id]: CallInput, shard: number): RequestError {
    this.#attempts.record(id, false);
    return notOwnerError(shard);
  }

  /** Starts an entity's idle time. An entity whose shard moves is closed first. */
  becameIdle(entity: Entity): void {
    const { isReleasing } = entity.shard;
    this.idle.set(entity, isReleasing ? -Infinity : this.clock.now());
    if (isReleasing) this.#closeIdle();
  }

  /** Counts one more open entity, after closing another if necessary. @throws RequestError with code `overloaded` */
  async reserveSlot(): Promise<void> {
    const { name, maxOpen } = this.settings;
    while (this.counts.open >= maxOpen) {
      const problem = `all ${maxOpen} open ${name} of this process are busy`;
      if (!this.idle.oldest) throw new RequestError('overloaded', `${problem}; try again later, or raise maxOpen`);
      await this.#close(this.idle.oldest, 'limit');
    }
    this.counts.open++;
  }

  releaseSlot(): void {
    this.counts.open--;
  }

  #call(input: CallInput, context: ServedCall): unknown {
    const [key, , , id, after, chain] = input;
    if (this.#attempts.wasTaken(id)) return this.#answerDuplicate();
    const number = shardOf(key, this.#count);
    const shard = this.#shards.get(number);
    const isTooLate = this.#isLastAndClosing && chain === undefined && context.from !== this.settings.transport.id;
    if (isTooLate || shard?.admits(input) !== true || !this.#attempts.isNext(id, after))
      throw this.refuse(input, number);
    this.#attempts.record(id, true);
    return shard.entityOf(key).call(input, context);
  }

  /** Some transports duplicate messages. The delay keeps this error from overtaking the call's answer. */
  async #answerDuplicate(): Promise<never> {
    await sleepInBackground(this.clock, DUPLICATE_DELAY_MS);
    throw new RequestError('reply-dropped', 'the call has run, but its answer was lost');
  }

  /** The call that led here may have been answered meanwhile. Its caller then waits for nothing. */
  #probe({ key, chain, path }: ProbeInput): Promise<readonly string[] | null> | null {
    const entity = this.#shards.get(shardOf(key, this.#count))?.entities.get(key);
    return entity?.hasCallFrom(path.at(-1)!) === true ? entity.turn!.findCycle(chain, path) : null;
  }

  #hosted(number: number): HostedShard {
    const shard = this.#shards.get(number);
    if (shard?.isValid !== true) throw notOwnerError(number);
    return shard;
  }

  #sweep(): void {
    this.#cancelSweep = this.clock.after(SWEEP_MS, () => this.#sweep());
    this.#closeIdle();
    for (const { feeds } of this.#shards.values()) feeds.sweep();
  }

  #closeIdle(): void {
    const dueSince = this.clock.now() - this.settings.idleMs;
    while (this.#closing < MAX_CLOSING && this.idle.oldest && this.idle.oldest.idleSince <= dueSince) {
      this.#closing++;
      void this.#close(this.idle.oldest, 'idle').then(() => {
        this.#closing--;
        this.#closeIdle();
      });
    }
  }

  #close(entity: Entity, reason: 'idle' | 'limit'): Promise<void> {
    const { shard } = entity;
    const isValid = shard.isValid; // may release the shard, and so close the entity
    if (entity.turn !== undefined) return Promise.resolve();
    return entity.close(!isValid ? 'lost' : shard.isReleasing ? 'moved' : reason);
  }
}
