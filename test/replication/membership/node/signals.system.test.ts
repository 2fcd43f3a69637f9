import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { openMembership } from '../../../../src/entries/membership/node.ts';
import { bundle } from '../../../e2e/process/bundle.ts';

it('a member leaves before a signal ends the process', async () => {
  await using a = await openMembership({ name: 'a', listen: { host: '127.0.0.1', port: 0 }, preset: 'local' });
  const folder = mkdtempSync(join(tmpdir(), 'quorate-member-'));
  try {
    const source = join(folder, 'program.ts');
    writeFileSync(
      source,
      `import { openMembership } from '${resolve('src/entries/membership/node.ts')}';
        await openMembership({
          name: 'b', listen: { host: '127.0.0.1', port: 0 }, preset: 'local', seeds: ['${a.transport.address}'], stopOnSignals: true,
        });`,
    );
    await bundle(folder, [source]);
    const joined = once(a, 'joined');
    const child = spawn(process.execPath, [join(folder, 'program.mjs')], { stdio: 'inherit' });
    const exit = once(child, 'exit');
    await joined;
    const left = once(a, 'left');
    child.kill('SIGTERM');
    expect(await left).toMatchObject([{ name: 'b' }]);
    expect(await exit).toEqual([null, 'SIGTERM']);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
