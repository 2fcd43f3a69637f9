import { QuorateError } from '../../../base/core/errors.js';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { reporter, warn } from '../../../base/core/report.js';
import { byteLength } from '../../../base/core/utf8.js';
import { checkSignal, unlessAborted } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { draftOf } from '../draft.js';
import type { NewJob } from '../engine.js';
import type { Link } from '../link.js';
import type { QueueRules } from '../rules.js';
import { checkName } from '../../engine-client/texts.js';
import { checkDefinition, DEFINITION_KEYS, type Definition, type ScheduleDefinition } from './definition.js';
import { ScheduleLoop, type Reading } from './loop.js';
import { MAX_REPLACED, redefine } from './plan.js';
import type { Open, ScheduleRecord } from './record.js';
import { isoOf } from './timing.js';

/** A handle for a schedule that this process takes part in running. It keeps the process alive until it is closed. */
export interface Schedule extends AsyncDisposable {
  readonly name: string;
  /**
   * Stops running the schedule in this process. The schedule stays stored, and other replicas go on. Closing twice is
   * harmless.
   */
  close(): Promise<void>;
}

/** The limits of `JobEngine.schedules`. */
const [MAX_SCHEDULES, MAX_RECORD_BYTES] = [1000, 2048];

/** A record has no room for each unfinished job. They end in order, so the last of a group stands for the group. */
const MAX_GROUPS = 8;

/** What a record may come to besides its definition: names and numbers, and pairs of numbers. */
const RESERVED_BYTES = 180 + 30 * MAX_REPLACED + 24 * MAX_GROUPS;

/** What the `Queue` objects of one name share. */
interface Shared {
  readonly loops: Map<string, { readonly loop: ScheduleLoop; handles: number }>;
  /** New schedules are made one by one, so that they can be counted. */
  creating: Promise<unknown>;
  /** How many more may be made, and until when, before all are read again to count them. */
  room?: { left: number; readonly until: number };
}

const sharedByLink = /* @__PURE__ */ new WeakMap<Link, Map<string, Shared>>();

/** The schedules of a queue. */
export class QueueSchedules {
  readonly #link: Link;
  readonly #rules: QueueRules;
  readonly #shared: Shared;

  constructor(link: Link, rules: QueueRules) {
    const all = sharedByLink.get(link) ?? new Map<string, Shared>();
    this.#link = link;
    this.#rules = rules;
    this.#shared = all.get(rules.name) ?? { loops: new Map(), creating: Promise.resolve() };
    sharedByLink.set(link, all.set(rules.name, this.#shared));
  }

  /** See `Queue.schedule`. */
  async define(name: string, given: ScheduleDefinition & CallOptions): Promise<Schedule> {
    checkName('the name of the schedule', name);
    checkOptions('definition', given, 'an object with cron or everyMs');
    const signal = checkSignal(checkOptionKeys('schedule', given, `${DEFINITION_KEYS} signal`).signal);
    const definition = checkSize(checkDefinition(given));
    await draftOf(this.#link, this.#rules, definition.input, {}).check();
    for (;;) {
      const { now, schedules } = await this.#list(name, signal);
      const expected = schedules[0]?.text ?? null;
      const { record, warning } = redefine(name, expected, definition, now);
      if (warning !== undefined) warn(this.#link.reporting, warning.code, warning.message);
      if (record === undefined) return this.#follow(name, now);
      const text = JSON.stringify(record);
      const stored = expected === null ? this.#create(name, text, signal) : this.#set(name, expected, text, signal);
      if (await stored) return this.#follow(name, now);
    }
  }

  /** See `Queue.unschedule`. */
  async remove(name: string, signal: AbortSignal | undefined): Promise<boolean> {
    checkName('the name of the schedule', name);
    const followed = this.#shared.loops.get(name);
    let wasThere = false;
    for (;;) {
      const [stored] = (await this.#list(name, signal)).schedules;
      wasThere ||= stored !== undefined;
      if (stored === undefined || (await this.#set(name, stored.text, null, signal))) break;
    }
    await followed?.loop.close();
    return wasThere;
  }

  #list(name: string | null, given: AbortSignal | undefined): ReturnType<Link['engine']['schedules']> {
    return this.#link.call(given, (signal) => this.#link.engine.schedules(this.#rules.name, name, { signal }));
  }

  #set(name: string, expected: string | null, text: string | null, given: AbortSignal | undefined): Promise<boolean> {
    const change = { name, expected, text, jobs: [] };
    return this.#link.call(given, (signal) => this.#link.engine.changeSchedule(this.#rules.name, change, { signal }));
  }

  #create(name: string, text: string, signal: AbortSignal | undefined): Promise<boolean> {
    const created = this.#shared.creating.then(async () => {
      if (await this.#takeRoom(name, signal)) return this.#set(name, null, text, signal);
      const remedy = 'remove some with unschedule, or use another queue';
      throw new QuorateError('too-large', `the queue ${this.#rules.name} has ${MAX_SCHEDULES} schedules; ${remedy}`);
    });
    this.#shared.creating = created.catch(() => {});
    return unlessAborted(created, signal);
  }

  async #takeRoom(name: string, signal: AbortSignal | undefined): Promise<boolean> {
    const [{ room }, { clock }] = [this.#shared, this.#link];
    if (room !== undefined && clock.now() < room.until && room.left-- > 0) return true;
    const others = (await this.#list(null, signal)).schedules.filter((other) => other.name !== name);
    // A tenth, since other processes may be making some too.
    this.#shared.room = { left: Math.floor((MAX_SCHEDULES - others.length) / 10), until: clock.now() + 1000 };
    return others.length < MAX_SCHEDULES;
  }

  /** A name has one loop in a process, however often it is defined. */
  #follow(name: string, now: number): Schedule {
    const followed = this.#shared.loops.get(name) ?? this.#start(name, now);
    if (followed.handles++ > 0) followed.loop.wake();
    let closing: Promise<void> | undefined;
    const close = (): Promise<void> =>
      (closing ??= --followed.handles === 0 ? followed.loop.close() : Promise.resolve());
    return { name, close, [Symbol.asyncDispose]: close };
  }

  #start(name: string, startedAt: number): { readonly loop: ScheduleLoop; handles: number } {
    const { clock, random, reporting } = this.#link;
    const { loops } = this.#shared;
    const report = reporter({ clock, ...reporting }, `the schedule ${name} of ${this.#rules.name} needs attention`);
    const disown = this.#link.own({ close: () => loop.close() });
    const onEnd = (): void => void (loops.delete(name), disown());
    const read = (signal: AbortSignal): Promise<Reading> => this.#read(name, signal);
    const loop = new ScheduleLoop({ name, startedAt, clock, random, report, onEnd, read });
    return loops.set(name, { loop, handles: 0 }).get(name)!;
  }

  async #read(name: string, closed: AbortSignal): Promise<Reading> {
    const [link, { engine }, queue] = [this.#link, this.#link, this.#rules.name];
    const { now, schedules } = await link.attempt(closed, (signal) => engine.schedules(queue, name, { signal }));
    const expected = schedules[0]?.text ?? null;
    return {
      now,
      text: expected,
      stillOpen: async ({ definition, open }) => {
        if (open.length === 0 || definition.overlap === 'allow') return [];
        const ids = open.map(([slot]) => idOf(name, slot));
        const states = await link.attempt(closed, (signal) => engine.states(queue, ids, { signal }));
        return open.filter((_, at) => states[at] === 'waiting' || states[at] === 'running');
      },
      replace: (record, slots) => {
        const text = JSON.stringify({ ...record, open: grouped(record, slots) });
        const change = { name, expected, text, jobs: slots.map((slot) => this.#jobOf(name, record.definition, slot)) };
        return link.attempt(closed, (signal) => engine.changeSchedule(queue, change, { signal }));
      },
    };
  }

  #jobOf(name: string, { input, overlap }: Definition, slot: number): NewJob {
    const key = overlap === 'allow' ? undefined : `schedule:${name}`;
    return draftOf(this.#link, this.#rules, input, { id: idOf(name, slot), key }, { slot }).job;
  }
}

function idOf(name: string, slot: number): string {
  return `${name}@${isoOf(slot)}`;
}

function grouped({ open, definition }: ScheduleRecord, slots: readonly number[]): Open[] {
  const groups = [...open];
  const size = Math.ceil(definition.maxBacklog / MAX_GROUPS);
  for (const slot of slots) {
    const joins = groups.length >= MAX_GROUPS || (groups.at(-1)?.[1] ?? size) < size;
    groups.push([slot, joins ? groups.pop()![1] + 1 : 1]);
  }
  return groups;
}

function checkSize(definition: Definition): Definition {
  const [bytes, room] = [byteLength(JSON.stringify(definition)), MAX_RECORD_BYTES - RESERVED_BYTES];
  if (bytes <= room) return definition;
  const remedy = 'store the input elsewhere, and pass its name';
  throw new QuorateError(
    'too-large',
    `the schedule has ${bytes} bytes with its input, but the limit is ${room}; ${remedy}`,
  );
}
