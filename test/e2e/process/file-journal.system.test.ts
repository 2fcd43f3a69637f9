import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openFileJournal, type FileJournal } from '../../../src/entries/storage/file.ts';
import { journalOptions, temporaryDirectory } from '../../storage/temporary-journal.ts';
import { budget } from '../../support/budget.ts';
import { bundledForTests } from './bundle.ts';

const program = bundledForTests(['test/e2e/process/file-journal-writer.ts']);

/** A process that appends to a journal. */
class Writer {
  readonly #process: ChildProcess;
  /** The index of the last acknowledged entry. */
  acknowledged = 0;
  readonly lines: string[] = [];
  readonly ended: Promise<unknown>;
  #wake: () => void = () => undefined;

  /** @param shell - shell commands to run before the writer is exec'd */
  constructor(directory: string, shell = '') {
    const command = `${shell} exec "$0" "$1" "$2"`;
    const stdio: ['ignore', 'pipe', 'inherit'] = ['ignore', 'pipe', 'inherit'];
    this.#process = spawn('sh', ['-c', command, process.execPath, program('file-journal-writer'), directory], {
      stdio,
    });
    this.ended = new Promise((resolve) => this.#process.once('close', resolve));
    const lines = createInterface({ input: this.#process.stdout as NodeJS.ReadableStream });
    lines.on('line', (line) => {
      this.lines.push(line);
      this.acknowledged = Number(line) || this.acknowledged;
      this.#wake();
    });
    void this.ended.then(() => this.#wake());
    onTestFinished(() => this.kill());
  }

  /** Resolves when the writer has printed `count` lines. */
  async waitForLines(count: number): Promise<void> {
    while (this.lines.length < count) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
      if (this.#process.exitCode !== null && this.lines.length < count) throw new Error('the writer ended early');
    }
  }

  signal(name: NodeJS.Signals): void {
    this.#process.kill(name);
  }

  /** Kills the process and resolves when all that it printed has been read. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.ended;
  }
}

/** Opens the journal, checks that it holds everything acknowledged and nothing wrong, and returns the last index. */
async function checkJournal(directory: string, acknowledged: number): Promise<number> {
  await using journal: FileJournal = await openFileJournal(journalOptions(directory));
  let last = 0;
  for await (const item of journal.replay()) {
    if (item.type === 'checkpoint') continue;
    const { index, data } = item.record;
    if (last > 0) expect(index).toBe(last + 1);
    expect(new TextDecoder().decode(data)).toBe(`${index} `.repeat(50));
    last = index;
  }
  expect(last).toBeGreaterThanOrEqual(acknowledged);
  return last;
}

describe('a file journal in a child process', () => {
  it('keeps every acknowledged entry across repeated kills', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    let last = 0;
    for (const lines of budget([100, 333], [100, 1200, 333])) {
      const writer = new Writer(directory);
      await writer.waitForLines(lines);
      await writer.kill();
      const found = await checkJournal(directory, writer.acknowledged);
      expect(found).toBeGreaterThan(last);
      last = found;
    }
  });

  it('stays locked while the process is running or suspended, and is unlocked once it dies', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    const writer = new Writer(directory);
    await writer.waitForLines(1);
    const open = openFileJournal(journalOptions(directory));
    await expect(open).rejects.toMatchObject({ code: 'journal-locked' });
    writer.signal('SIGSTOP');
    const again = openFileJournal(journalOptions(directory));
    await expect(again).rejects.toMatchObject({ code: 'journal-locked' });
    await writer.kill();
    await checkJournal(directory, writer.acknowledged);
  });

  it('fails permanently after a write error, and reopens with every acknowledged entry', async () => {
    const directory = join(await temporaryDirectory(), 'journal');
    // Limit files to 32 blocks of 512 or 1024 bytes, which is less than one segment.
    const writer = new Writer(directory, "trap '' XFSZ; ulimit -f 32;");
    await writer.ended;
    expect(writer.lines.at(-1)).toBe('journal-failed');
    const last = await checkJournal(directory, writer.acknowledged);
    const next = new Writer(directory);
    await next.waitForLines(10);
    await next.kill();
    expect(await checkJournal(directory, next.acknowledged)).toBeGreaterThan(last);
  });
});
