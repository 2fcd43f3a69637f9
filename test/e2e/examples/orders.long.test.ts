import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { exampleForTests } from '../process/example.ts';
import { expectSuccess, KILLS, onEvent } from './orders.ts';

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // the example has already killed the process
  }
}

describe('the orders example', { timeout: 300_000 }, () => {
  const start = exampleForTests('orders', 'service');

  it('computes the correct totals without a server, even if all processes are killed at once', async () => {
    const running = start('--json', '--kills', KILLS);
    const pids: number[] = [];
    onEvent(running, ({ event, pid }) => {
      if (event === 'start') pids.push(pid!);
      if (event === 'ready') for (const one of pids.slice(-3)) kill(one);
    });
    await expectSuccess(running);
    expect(pids.length).toBeGreaterThanOrEqual(9);
  });

  it('exits with code 1 if the database has an extra invoice', async () => {
    const running = start('--json');
    onEvent(running, ({ event }) => {
      if (event !== 'rebuild') return;
      const database = new DatabaseSync(join(running.temporary, readdirSync(running.temporary)[0]!, 'shop.db'));
      database.exec('PRAGMA busy_timeout = 30000; INSERT INTO invoices VALUES (1)');
      database.close();
    });
    const { code, stdout } = await running.ended;
    expect([code, JSON.parse(stdout.trimEnd().split('\n').at(-1)!)]).toMatchObject([1, { event: 'end', wrong: 1 }]);
  });

  it('leaves no process and no file after Ctrl-C', async () => {
    const running = start('--json');
    onEvent(running, ({ event }) => event === 'kill' && running.child.kill('SIGINT'));
    expect((await running.ended).code).toBe(130);
    expect(readdirSync(running.temporary)).toEqual([]);
  });

  it('rejects an unknown `--engine`', async () => {
    const { code, stderr } = await start('--engine', 'kafka').ended;
    expect([code, stderr]).toEqual([2, expect.stringContaining('It must be embedded')]);
  });
});
