import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.ts';
import { TransactionOperator, type TransactionStore } from '../../../../src/entries/transaction.ts';
import { budget, seedsFor } from '../../../support/budget.ts';
import { mutateProgram, expectedWork, generateProgram, Services, waitsOf, type Program } from './programs.ts';
import { dyingStore, Scene } from './scene.ts';

interface Trial {
  readonly program: Program;
  /** The number of writes after which the first process crashes or closes. */
  readonly writes: number;
  readonly stop: 'crash' | 'crash before the next write' | 'close';
  readonly timeoutMs?: number;
  readonly later?: Program;
  readonly isAborted?: boolean;
}

const timing = { leaseMs: 4000, pollMs: 1000 };

/**
 * Runs a program until its first process stops, then lets a second process continue until the saga ends or needs
 * attention.
 */
async function run({ program, writes, stop, timeoutMs = Infinity, later = program, isAborted = false }: Trial) {
  const scene = new Scene();
  const services = new Services(scene.clock);
  let made = 0;
  // Route `suspend` through `update`, so that it counts as a write at which the process can stop.
  const suspensions = new Map<object, readonly string[]>();
  const store: TransactionStore = {
    ...dyingStore(scene.store, Infinity),
    update(id, token, change) {
      const wakeOn = suspensions.get(change);
      return wakeOn ? scene.store.suspend!(id, token, change, wakeOn) : scene.store.update(id, token, change);
    },
  };
  const inner = stop === 'close' ? store : dyingStore(store, writes, stop !== 'crash');
  const update: TransactionStore['update'] = (...given) => {
    if (++made === writes && stop === 'close') void first.close();
    return inner.update(...given);
  };
  const suspend: TransactionStore['suspend'] = (id, token, change, wakeOn) => {
    suspensions.set(change, wakeOn);
    return update(id, token, change);
  };
  const before = services.sagaOf(
    program,
    timeoutMs,
    () => stop === 'close' || made + Number(stop === 'crash') < writes,
  );
  const first = scene.open([before], { ...timing, store: { ...dyingStore(inner, Infinity), update, suspend } });
  void first.start(before, 't');
  const sender = scene.open([], { leaseMs: 400_000, pollMs: 100_000 });
  for (const { name, ms } of waitsOf(program).filter(({ type }) => type === 'sent' || type === 'late')) {
    const send = async () => services.recordArrival(name, await sender.send('t', name, name));
    scene.clock.after(ms + 10, () => void send());
  }
  const isOver = async (): Promise<boolean> => {
    const found = await scene.store.get('t');
    return found !== null && (found.dueInMs === null || found.problem !== null);
  };
  do await scene.clock.run(1000);
  while (made + 1 < writes && !(await isOver()));
  void first.close();
  if (isAborted) await new TransactionOperator(scene.store).abort('t').catch(() => {}); // it may be too late
  scene.open([services.sagaOf(later, timeoutMs, () => true)], timing);
  for (let seconds = 0; seconds < 200 && !(await isOver()); seconds++) await scene.clock.run(1000);
  const { state, problem } = (await scene.store.get('t'))!;
  return { services, state, problem, made, work: { done: services.idsIn('done'), held: services.idsIn('held') } };
}

const STOPS = ['crash', 'crash before the next write', 'close'] as const;
const seeds = seedsFor(2, 150);

/** Yields a trial for each write at which the program can be stopped. */
async function* trialsOf(program: Program, random: () => number): AsyncGenerator<Trial> {
  const { made } = await run({ program, writes: Infinity, stop: 'close' });
  for (let writes = 2; writes <= made + 1; writes++)
    for (const stop of budget([STOPS[Math.floor(random() * 3)]!], [...STOPS])) yield { program, writes, stop };
}

it.each(seeds)('random saga %i matches its model, wherever the process stops', async (seed) => {
  const random = seededRandom(seed);
  const program = generateProgram(random);
  const expected = expectedWork(program)?.sort();
  for await (const trial of trialsOf(program, random)) {
    const { services, state, problem, work } = await run(trial);
    const where = `${trial.stop} at ${trial.writes}`;
    expect({ where, wrongs: services.wrongs, work }).toEqual({
      where,
      wrongs: [],
      work: { done: expected ?? [], held: [] },
    });
    // A rejection does not reveal the outcome of an earlier, interrupted payment.
    const isInDoubt = expected === undefined && /pay fails: the step may have/.test(problem ?? '');
    if (!isInDoubt) expect([where, state, problem]).toEqual([where, expected ? 'committed' : 'aborted', null]);
  }
});

it.each(seeds)('random saga %i sees its step outcomes in the same order on every replay', async (seed) => {
  const { runs } = (await run({ program: generateProgram(seededRandom(seed)), writes: Infinity, stop: 'close' }))
    .services;
  for (const [at, seen] of runs.slice(1).entries()) expect(seen.slice(0, runs[at]!.length)).toEqual(runs[at]);
  expect(runs.at(-1)).not.toEqual([]);
});

it.each(seeds)('random saga %i stays atomic or reports a problem when it times out or is aborted', async (seed) => {
  const random = seededRandom(seed);
  const program = generateProgram(random);
  for await (const trial of trialsOf(program, random)) {
    const limit = random() < 0.3 ? { isAborted: true } : { timeoutMs: [25, 70, 1500, 5000][Math.floor(random() * 4)]! };
    const { state, problem, work } = await run({ ...trial, ...limit });
    const where = `${trial.stop} at ${trial.writes}, ${JSON.stringify(limit)}`;
    const done = state === 'committed' ? expectedWork(program)?.sort() : [];
    if (problem === null)
      expect([where, state, work]).toEqual([where, expect.stringMatching(/ed$/), { done, held: [] }]);
    else expect(`${where}: ${problem}`).toMatch(/undoing pay fails/);
  }
});

it.each(seeds)(
  'random saga %i never silently skips an undo or confirm when a release changes its code',
  async (seed) => {
    const random = seededRandom(seed);
    const program = generateProgram(random);
    for await (const trial of trialsOf(program, random)) {
      const { state, problem, work } = await run({
        ...trial,
        later: mutateProgram(program, random),
        isAborted: random() < 0.5,
      });
      const left = state === 'committed' ? work.held : [...work.done, ...work.held];
      if (problem === null)
        expect([trial.writes, state, left]).toEqual([trial.writes, expect.stringMatching(/ed$/), []]);
    }
  },
);
