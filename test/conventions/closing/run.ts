import { onTestFinished } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { reasonOf } from '../../../src/core/reason.ts';
import { DRAIN_MS, CLOSE_MS } from '../../../src/core/waiting/work.ts';
import { isQuorateError } from '../../../src/entries/core.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { Scene, type Closable, type ClosingRows, type Opened } from './scene.ts';

/** Each step begins its closings in one tick, and the next step begins when all of them have settled. */
type Steps = (() => unknown)[][];

const close = (closable: Closable) => () => closable.close();
const inTurn = (closables: Closable[]): Steps => closables.map((closable) => [close(closable)]);
const dispose = (part: Closable) => () => (part[Symbol.asyncDispose] ?? part[Symbol.dispose])!.call(part);

/** The orders of closing. An order returns `false` if it does not apply to a part. */
export const ORDERS = {
  'in the documented order': ({ part }, layers) => inTurn([part, ...layers]),
  'in reverse order': ({ part }, layers) => layers.length > 0 && inTurn([part, ...layers].reverse()),
  together: ({ part }, layers) => layers.length > 0 && [[part, ...layers].map(close)],
  'together, from the bottom': ({ part }, layers) => layers.length > 0 && [[part, ...layers].reverse().map(close)],
  'twice at once': ({ part }, layers) => [[close(part), close(part), dispose(part)], ...inTurn(layers)],
  'during stop': ({ part }, layers) => 'stop' in part && [[() => part.stop!(), ...[part, ...layers].map(close)]],
  'by stop': ({ part }, layers) => 'stop' in part && [[() => part.stop!()], ...inTurn([part, ...layers])],
  'by disposal during stop': ({ part }, layers) =>
    'stop' in part && [[() => part.stop!(), dispose(part), () => part.stop!()], ...inTurn([part, ...layers])],
  'only by its owner': ({ endsWithOwner = false }, layers) => endsWithOwner && inTurn(layers),
} satisfies Record<string, (opened: Opened, layers: Closable[]) => Steps | false>;

export const LOADS = ['idle', 'busy', 'cut off'] as const;

export type Order = keyof typeof ORDERS;
export type Load = (typeof LOADS)[number];

/** The longest closing: the drain, and then the last requests to a server that does not answer. */
const MAX_CLOSE_MS = DRAIN_MS + CLOSE_MS + 8000;

/** A call or a closing, and how it has ended so far. */
interface Watched {
  readonly name: string;
  state: 'pending' | 'resolved' | 'rejected';
  error?: unknown;
  settledAt?: number;
}

/** A node that failed because its journal was closed names that cause in an error of its own. */
const isClosedError = (error: unknown): boolean =>
  isQuorateError(error, 'closed') || (isQuorateError(error, 'not-ready') && error.message.includes('is closed'));

/** Collects uncaught errors until the test ends. */
function catchUncaught(): unknown[] {
  const errors: unknown[] = [];
  const collect = (error: unknown): void => void errors.push(error);
  const emitter: NodeJS.EventEmitter = process;
  for (const event of ['uncaughtException', 'unhandledRejection']) {
    const listeners = emitter.listeners(event) as (() => void)[];
    emitter.removeAllListeners(event).on(event, collect);
    onTestFinished(() => {
      emitter.off(event, collect);
      for (const listener of listeners) emitter.on(event, listener);
    });
  }
  return errors;
}

/** Runs a row in one order and under one load, and collects the ways in which it breaks the rule. */
class Case {
  readonly violations: string[] = [];
  /** How and when the first closing and each call in flight have ended. */
  endings = '';
  readonly #scene = new Scene();

  async run(row: ClosingRows[string], order: Order, load: Load): Promise<boolean> {
    const scene = this.#scene;
    let opened!: Opened;
    const opening = this.#watch('opening', async () => (opened = await row(scene)));
    await this.#settle([opening], 10_000);
    if (opening.state !== 'resolved') throw opening.error ?? new Error('the part did not open');
    const steps = ORDERS[order](opened, scene.layers);
    if (steps !== false) {
      await scene.clock.run(3000);
      scene.reports.length = 0;
      await this.#closeUnder(load, opened, steps, order);
      if (order === 'in the documented order' && load !== 'cut off')
        this.violations.push(...scene.reports.map((report) => `reported: ${report}`));
      await this.#callAgain(opened);
    }
    const rest = steps === false ? [opened.part, ...scene.layers, ...scene.peers] : scene.peers;
    for (const closable of rest) await this.#settle([this.#watch('a peer', close(closable))], MAX_CLOSE_MS);
    if (steps !== false) await this.#requireQuiet();
    return steps !== false;
  }

  async #closeUnder(load: Load, { calls, mayResolve }: Opened, steps: Steps, order: Order): Promise<void> {
    const { clock } = this.#scene;
    const callAll = (): Watched[] =>
      load === 'idle' ? [] : Object.entries({ ...calls, ...mayResolve }).map((call) => this.#watch(...call));
    // The first calls start handlers, and the later ones are still on their way when the closing begins.
    const inFlight = callAll();
    await clock.run(300);
    if (load === 'cut off') {
      this.#scene.cutOff();
      inFlight.push(...callAll());
      await clock.run(1200);
    }
    inFlight.push(...callAll());
    for (const [index, step] of steps.entries()) {
      const closings = step.map((begin, position) => this.#watch(`closing ${index + 1}.${position + 1}`, begin));
      await this.#settle(closings, MAX_CLOSE_MS);
      for (const closing of closings) if (closing.state !== 'resolved') this.#blame(closing);
      if (index === 0) this.endings = `the first closing ended at ${closings[0]!.settledAt}: `;
      if (index > 0 || !/twice|disposal/.test(order)) continue;
      if (closings.some(({ settledAt }) => settledAt !== closings[0]!.settledAt))
        this.violations.push(`the closings ended at different times: ${closings.map((one) => one.settledAt).join()}`);
    }
    // User code that a closing leaves running ends within two seconds.
    await this.#settle(inFlight, 2000);
    for (const call of inFlight) if (call.state === 'pending') this.#blame(call, 'in flight');
    this.endings += inFlight.map(({ name, state, settledAt }) => `${name} ${state} at ${settledAt}`).join();
  }

  async #callAgain({ calls = {}, mayResolve }: Opened): Promise<void> {
    const { reports } = this.#scene;
    for (const [name, begin] of Object.entries({ ...calls, ...mayResolve })) {
      reports.length = 0;
      const call = this.#watch(name, begin);
      await this.#settle([call], 2000);
      const isRefused = call.state === 'rejected' && isClosedError(call.error);
      const isNoticed = call.state === 'resolved' && (!(name in calls) || reports.length > 0);
      if (!isRefused && !isNoticed) this.#blame(call, 'after closing');
    }
  }

  async #requireQuiet(): Promise<void> {
    const { clock } = this.#scene;
    await clock.run(100);
    if (clock.holds > 0) this.violations.push('the process stays alive');
    await clock.run(120_000);
    clock.firedTimers = 0;
    await clock.run(120_000);
    if (clock.firedTimers > 0) this.violations.push('background work continues');
  }

  #watch(name: string, begin: () => unknown): Watched {
    const watched: Watched = { name, state: 'pending' };
    const settle = (state: Watched['state'], error?: unknown): void =>
      void Object.assign(watched, { state, error, settledAt: this.#scene.clock.now() });
    new Promise((resolve) => resolve(begin())).then(
      () => settle('resolved'),
      (error: unknown) => settle('rejected', error),
    );
    return watched;
  }

  async #settle(all: readonly Watched[], maxMs: number): Promise<void> {
    for (let ms = 0, stepMs = 0; ms <= maxMs; ms += stepMs, stepMs = 100) {
      await this.#scene.clock.run(stepMs);
      if (ms === 0) await nextTurn();
      if (all.every(({ state }) => state !== 'pending')) return;
    }
  }

  #blame({ name, state, error }: Watched, when = ''): void {
    this.violations.push(`${name} ${when}: ${state}${state === 'rejected' ? ` with ${reasonOf(error)}` : ''}`);
  }
}

/** Runs a row in each of the orders and under each of the loads. Returns the violations, by case. */
export async function violationsOf(
  row: ClosingRows[string],
  orders: readonly Order[],
  loads: readonly Load[],
): Promise<string[]> {
  const uncaught = catchUncaught();
  const violations: string[] = [];
  const endingsAfterStop = new Map<Load, string>();
  for (const order of orders)
    for (const load of loads) {
      Math.random = seededRandom(1); // the orders are compared with each other
      const one = new Case();
      const applies = await one.run(row, order, load);
      await nextTurn();
      if (order === 'by stop') endingsAfterStop.set(load, one.endings);
      if (order === 'by disposal during stop' && one.endings !== (endingsAfterStop.get(load) ?? one.endings))
        one.violations.push('disposal cut the stop short');
      const found = [...one.violations, ...uncaught.splice(0).map((error) => `uncaught: ${reasonOf(error)}`)];
      if (found.length > 0) violations.push(`${order}, ${load}: ${[...new Set(found)].join('; ')}`);
      if (!applies) break;
    }
  return violations;
}
