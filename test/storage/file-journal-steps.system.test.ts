import { describe, expect, it } from 'vitest';
import { isQuorateError } from '../../src/core/errors.ts';
import { seededRandom } from '../../src/core/random.ts';
import { openFileJournal, type FileJournal } from '../../src/entries/storage/file.ts';
import { seedsFor } from '../support/budget.ts';
import { ForgetfulFileLayer, type Fault } from './forgetful-file-layer.ts';
import { contentsOf, describeData, History } from './history.ts';
import { entry, loose, source } from './records.ts';
import { journalOptions } from './temporary-journal.ts';

const SEEDS = seedsFor(2, 12);
const GROUPS = ['busy', 'idle'];

/** A journal on a simulated disk that can crash at any step, with the history of its writes. */
class Scenario {
  readonly layer: ForgetfulFileLayer;
  readonly history = new History();

  constructor(seed: number) {
    this.layer = new ForgetfulFileLayer(seededRandom(seed));
  }

  open(): Promise<FileJournal> {
    return openFileJournal(journalOptions('/journal', { fileLayer: this.layer, segmentBytes: 4096 }));
  }

  async append(journal: FileJournal, ...records: ReturnType<typeof entry>[]): Promise<void> {
    this.history.records.push(...records);
    const count = this.history.records.length;
    await journal.append(records);
    this.history.acknowledged = count;
  }

  async checkpoint(journal: FileJournal, keepFrom: number, payload: string): Promise<void> {
    const carry = [loose('busy', `carried with ${payload}`)];
    const boundary = this.history.records.length;
    const described = carry.map(({ data }) => describeData(data));
    const checkpoint = { group: 'busy', payload, keepFrom, boundary, carry: described };
    this.history.open.add(checkpoint);
    await journal.checkpoint('busy', source(payload), { keepFrom, carry });
    this.history.checkpoints.push(checkpoint);
    this.history.open.delete(checkpoint);
  }

  /** Writes an initial checkpoint and many segments, some of which only an idle group needs. */
  async prepare(): Promise<void> {
    const journal = await this.open();
    for (let index = 1; index <= 60; index += 5) {
      const batch = Array.from({ length: 5 }, (_, i) => entry('busy', index + i, `${index + i} `.repeat(200)));
      await this.append(journal, ...batch);
      if (index === 26) await this.append(journal, entry('idle', 1), loose('idle', 'vote'));
    }
    await this.checkpoint(journal, 5, 'old');
    await this.append(journal, loose('busy', 'vote'), entry('busy', 58, 'again'));
    await journal.close();
  }

  /** Opens the journal, runs `act` and closes. Errors are ignored, since the history tracks acknowledged writes. */
  async runSession(act: (scenario: Scenario, journal: FileJournal) => Promise<unknown>): Promise<void> {
    const journal = await this.open().catch(() => undefined);
    if (journal === undefined) return;
    await act(this, journal).catch(() => undefined);
    await journal.close();
  }

  /** Reopens the journal, and compares its contents with the history. */
  async check(): Promise<void> {
    const journal = await this.open();
    this.history.reconcile(await contentsOf(journal), GROUPS);
    await journal.close();
  }
}

/** Simulates a power loss at each disk operation after `act` calls `arm`, once per seed, and verifies recovery. */
async function losePowerAtEachStep(
  act: (scenario: Scenario, arm: () => void) => Promise<void>,
  seeds = SEEDS,
): Promise<number> {
  let steps = 1;
  for (let step = 1; step <= steps; step += 1) {
    for (const seed of seeds) {
      const scenario = new Scenario(seed);
      await scenario.prepare();
      const arm = (): void => {
        scenario.layer.fault = { kind: 'crash', at: scenario.layer.operations + step };
      };
      await act(scenario, arm).catch(() => undefined);
      if (!scenario.layer.crashed) return step - 1;
      scenario.layer.powerLoss();
      await scenario.check().catch((cause: unknown) => {
        throw new Error(`step ${step}, seed ${seed}: ${(cause as Error).message}`, { cause });
      });
    }
    steps += 1;
  }
  return steps;
}

/** How the process ends after its disk has failed. */
const ENDINGS = ['closes', 'dies', 'loses power'] as const;

/**
 * Injects a disk fault at each step of `act`, closes or crashes the journal, clears the fault, and verifies recovery.
 * Quick tests rotate through the endings, one per step. While the disk is still full, opening may fail, but only with
 * `journal-full`.
 */
async function failDiskAtEachStep(kind: Fault, act: (scenario: Scenario, journal: FileJournal) => Promise<unknown>) {
  for (let step = 1; ; step += 1) {
    for (const seed of seedsFor(1, 2 * ENDINGS.length)) {
      const scenario = new Scenario(seed);
      await scenario.prepare();
      scenario.layer.fault = { kind, at: scenario.layer.operations + step };
      await scenario.runSession(act);
      if (!scenario.layer.hit) return step - 1;
      if (kind === 'full') await scenario.check().catch(ignoreDiskFull);
      scenario.layer.fault = undefined;
      const ending = ENDINGS[(step + seed) % ENDINGS.length];
      if (ending === 'dies') scenario.layer.killProcess();
      if (ending === 'loses power') scenario.layer.powerLoss();
      await scenario.check().catch((cause: unknown) => {
        throw new Error(`step ${step}, seed ${seed}, ${ending}: ${(cause as Error).message}`, { cause });
      });
    }
  }
}

function ignoreDiskFull(error: unknown): void {
  if (!isQuorateError(error, 'journal-full')) throw error;
}

describe.each<{ kind: Fault; what: string }>([
  { kind: 'fail', what: 'an operation that fails' },
  { kind: 'short', what: 'a write that stops half way' },
  { kind: 'full', what: 'a disk that becomes full' },
])('$what at each step', ({ kind }) => {
  it('causes no lost or partial writes during a checkpoint with concurrent appends', async () => {
    const steps = await failDiskAtEachStep(kind, (scenario, journal) =>
      Promise.all([
        scenario.checkpoint(journal, 55, 'new'),
        scenario.append(journal, entry('busy', 59), loose('idle', 'second vote')),
      ]),
    );
    expect(steps).toBeGreaterThan(kind === 'full' ? 4 : 15);
  });

  it('causes no lost or partial writes during appends that span segments', async () => {
    const steps = await failDiskAtEachStep(kind, async (scenario, journal) => {
      for (let index = 59; index <= 66; index += 1)
        await scenario.append(journal, entry('busy', index, 'x'.repeat(1500)));
    });
    expect(steps).toBeGreaterThan(kind === 'full' ? 8 : 20);
  });
});

describe('a power loss at each step', () => {
  it('leaves the old or the new state when it interrupts a checkpoint and its cleanup', async () => {
    const steps = await losePowerAtEachStep(async (scenario, arm) => {
      arm();
      const journal = await scenario.open();
      await Promise.all([
        scenario.checkpoint(journal, 55, 'new'),
        scenario.append(journal, entry('busy', 59), loose('idle', 'second vote')),
      ]);
      await journal.close();
    });
    expect(steps).toBeGreaterThan(15);
  });

  it('loses no acknowledged write when it interrupts segment rollover', async () => {
    const steps = await losePowerAtEachStep(async (scenario, arm) => {
      arm();
      const journal = await scenario.open();
      for (let index = 59; index <= 66; index += 1)
        await scenario.append(journal, entry('busy', index, 'x'.repeat(1500)));
      await journal.close();
    });
    expect(steps).toBeGreaterThan(20);
  });

  it('loses no acknowledged write when it interrupts recovery from an earlier power loss', async () => {
    const steps = await losePowerAtEachStep(async (scenario, arm) => {
      const journal = await scenario.open();
      scenario.layer.fault = { kind: 'crash', at: scenario.layer.operations + 5 };
      const appends = [59, 60, 61, 62].map((index) => scenario.append(journal, entry('busy', index, 'y'.repeat(600))));
      await Promise.allSettled([...appends, scenario.checkpoint(journal, 40, 'new')]);
      scenario.layer.powerLoss();
      arm();
      await scenario.check();
    });
    expect(steps).toBeGreaterThan(3);
  });

  it('leaves the old or the new state when it interrupts recovery from a mid-checkpoint crash', async () => {
    let died = true;
    for (let death = 1; died; death += 1) {
      await losePowerAtEachStep(
        async (scenario, arm) => {
          const journal = await scenario.open();
          scenario.layer.fault = { kind: 'crash', at: scenario.layer.operations + death };
          await scenario.checkpoint(journal, 55, 'new').catch(() => undefined);
          died = scenario.layer.crashed;
          scenario.layer.killProcess();
          arm();
          await scenario.check();
        },
        seedsFor(1, 4),
      );
    }
  });
});
