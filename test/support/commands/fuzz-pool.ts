import { fork, type ChildProcess } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { systemClock } from '../../../src/entries/core.ts';
import { bundledWorker } from './bundled-worker.ts';
import type { FuzzBlock, FuzzBlockResult } from './fuzz-worker.ts';

const WORKER = fileURLToPath(new URL('./fuzz-worker.ts', import.meta.url));
const BLOCK = 10_000;

/** How long a block may take, in milliseconds. */
const BLOCK_TIMEOUT_MS = 300_000;

/** The decoders and the range of inputs to fuzz. */
export interface FuzzRun {
  readonly decoders: readonly string[];
  readonly seed: number;
  readonly first: number;
  readonly inputs: number;
}

/** The results for one decoder. */
export interface DecoderReport {
  readonly decoder: string;
  inputs: number;
  rejected: number;
  findings: FuzzBlockResult['finding'][];
  startedAt: number;
  endedAt: number;
}

/** Fuzzes decoders in child processes, one per core. Fuzzing of a decoder stops at its first finding. */
export class FuzzPool {
  readonly #blocks: FuzzBlock[] = [];
  readonly #reports = new Map<string, DecoderReport>();
  readonly #workers = new Set<ChildProcess>();
  #next = 0;

  constructor({ decoders, seed, first, inputs }: FuzzRun) {
    for (const decoder of decoders) {
      this.#reports.set(decoder, { decoder, inputs: 0, rejected: 0, findings: [], startedAt: 0, endedAt: 0 });
      for (let at = first; at < first + inputs; at += BLOCK) {
        this.#blocks.push({ decoder, seed, first: at, count: Math.min(BLOCK, first + inputs - at) });
      }
    }
  }

  /** Calls `progress` with the share of inputs that is done, about once a second. */
  async run(progress: (share: number, decoder: string) => void): Promise<DecoderReport[]> {
    const script = await bundledWorker(WORKER);
    let lastReportedAt = performance.now();
    const done = (block: FuzzBlock): void => {
      if (performance.now() - lastReportedAt < 1000) return;
      lastReportedAt = performance.now();
      progress(this.#next / this.#blocks.length, block.decoder);
    };
    const count = Math.min(availableParallelism(), this.#blocks.length);
    try {
      await Promise.all(Array.from({ length: count }, () => this.#work(script, done)));
    } finally {
      for (const worker of this.#workers) worker.kill('SIGKILL');
    }
    return [...this.#reports.values()];
  }

  async #work(script: string, done: (block: FuzzBlock) => void): Promise<void> {
    let worker = this.#start(script);
    while (this.#next < this.#blocks.length) {
      const block = this.#blocks[this.#next++]!;
      const report = this.#reports.get(block.decoder)!;
      if (report.findings.length > 0) continue;
      report.startedAt ||= performance.now();
      const result = await runBlock(worker, block);
      report.endedAt = performance.now();
      if (typeof result === 'string') {
        report.findings.push({
          input: '',
          message: `inputs ${block.first} to ${block.first + block.count - 1}: ${result}`,
        });
        worker.kill('SIGKILL');
        worker = this.#start(script);
        continue;
      }
      report.inputs += result.inputs;
      report.rejected += result.rejected;
      if (result.finding !== null) report.findings.push(result.finding);
      done(block);
    }
  }

  #start(script: string): ChildProcess {
    const worker = fork(script, {
      execArgv: ['--max-old-space-size=768', '--disable-warning=QuorateWarning'],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#workers.add(worker);
    worker.once('exit', () => this.#workers.delete(worker));
    return worker;
  }
}

/** Runs a block in a worker. Resolves with the result, or with a message if the worker exits or times out. */
function runBlock(worker: ChildProcess, block: FuzzBlock): Promise<FuzzBlockResult | string> {
  return new Promise((resolve) => {
    const settle = (result: FuzzBlockResult | string): void => {
      cancel();
      worker.off('message', onMessage);
      worker.off('exit', onExit);
      resolve(result);
    };
    const onMessage = (result: unknown): void => settle(result as FuzzBlockResult);
    const onExit = (code: number | null): void => settle(`the process ended with exit code ${code}`);
    const cancel = systemClock.after(BLOCK_TIMEOUT_MS, () => settle(`not done within ${BLOCK_TIMEOUT_MS} ms`));
    worker.once('message', onMessage);
    worker.once('exit', onExit);
    worker.send(block);
  });
}
