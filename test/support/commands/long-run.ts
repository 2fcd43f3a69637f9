import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { longSteps, type LongStep } from './long-steps.ts';

/** A run of `npm run test:long`. It is saved after each step, so that `--resume` can continue it. */
export interface LongRun {
  readonly seed: number;
  readonly folder?: string | undefined;
  /** Names of steps or of scripts. */
  readonly only?: readonly string[] | undefined;
  /** The minutes that each passed step took, by its name. */
  readonly passed: Record<string, number>;
}

export function stepsOf({ seed, folder, only }: LongRun): LongStep[] {
  return longSteps(seed, folder).filter(
    ({ name, script }) => only?.some((one) => one === name || one === script) ?? true,
  );
}

export function loadRun(file: string): LongRun | undefined {
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as LongRun) : undefined;
}

function saveRun(file: string, run: LongRun): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.tmp`, JSON.stringify(run));
  renameSync(`${file}.tmp`, file);
}

/** Runs each step that has not passed yet, and returns those that failed. */
export function continueRun(file: string, run: LongRun, runStep: (step: LongStep) => boolean): LongStep[] {
  const failed: LongStep[] = [];
  saveRun(file, run);
  for (const step of stepsOf(run).filter(({ name }) => !(name in run.passed))) {
    const start = performance.now();
    if (runStep(step)) run.passed[step.name] = (performance.now() - start) / 60_000;
    else failed.push(step);
    saveRun(file, run);
  }
  return failed;
}
