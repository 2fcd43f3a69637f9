import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bundledForTests } from './bundle.ts';
import { freePorts } from './free-ports.ts';

const program = bundledForTests(['test/e2e/process/stopping-member.ts']);

it("SIGTERM stops a member cleanly even if the program does not catch its pending call's error", async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-stopping-'));
  const [port] = await freePorts(1);
  const child = spawn(process.execPath, [program('stopping-member'), `127.0.0.1:${port}`, join(folder, 'a')]);
  let errors = '';
  child.stderr.on('data', (data: Buffer) => (errors += data.toString()));
  await once(child.stdout, 'data');
  child.kill('SIGTERM');
  expect(await once(child, 'close')).toEqual([null, 'SIGTERM']);
  expect(errors).toBe('');
  await rm(folder, { recursive: true });
});
