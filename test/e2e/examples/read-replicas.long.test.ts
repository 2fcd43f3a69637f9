import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../../support/servers/installed.ts';
import { bundledForTests } from '../process/bundle.ts';
import { startDemo, type DemoProcess } from '../process/demo-process.ts';

const program = bundledForTests(['examples/read-replicas/main.ts']);

function start(...args: readonly string[]): DemoProcess {
  const temporary = mkdtempSync(join(tmpdir(), 'quorate-read-replicas-'));
  chmodSync(temporary, 0o755); // under root, the servers run as another user
  onTestFinished(() => rmSync(temporary, { recursive: true, force: true }));
  return startDemo(dirname(program('main')), temporary, args);
}

describe('the read-replicas example', () => {
  it('prints an install hint if PostgreSQL is missing', async () => {
    const { code, stderr } = await start('--bin', dirname(program('main'))).ended;
    expect([code, stderr]).toEqual([2, expect.stringContaining('apt-get install postgresql')]);
  });

  describe.each(['postgres' as const].filter(isInstalled))('on %s', () => {
    it('prevents stale reads with session tokens, despite replica lag and a failover', async () => {
      const { ended, temporary } = start('--json', '--reads', '40');
      const { code, stdout, stderr } = await ended;
      expect([code, stderr]).toEqual([0, expect.stringContaining('fails with session-lost')]);
      const scenes = stdout
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as { stale: number; by: object });
      expect(scenes.map(({ stale }) => stale > 0)).toEqual([true, false, false, false]);
      expect(Object.keys(scenes[2]!.by).filter((name) => name !== 'a')).toEqual(['b']);
      expect(scenes[3]!.by).toHaveProperty('c');
      expect(readdirSync(temporary)).toEqual([]);
    });

    it('leaves no server and no file after Ctrl-C', async () => {
      const { child, waitForStderr: said, ended, temporary } = start('--reads', '99999');
      await said('10 ms late');
      const folder = join(temporary, readdirSync(temporary)[0]!);
      const pids = ['a', 'b', 'c'].map((name) => parseInt(readFileSync(join(folder, name, 'postmaster.pid'), 'utf8')));
      child.kill('SIGINT');
      expect((await ended).code).toBe(130);
      for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow('ESRCH');
      expect(readdirSync(temporary)).toEqual([]);
    });
  });
});
