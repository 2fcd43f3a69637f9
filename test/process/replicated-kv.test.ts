import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '../io/storage/temporary-place.js';
import { bundleExample } from './bundle.js';
import { startDemo } from './demo-process.js';

it('a real Raft cluster of three processes survives two kills without losing anything', async () => {
  const work = await temporaryDirectory();
  await bundleExample(work, 'replicated-kv', 'server');
  mkdirSync(join(work, 'run'));
  const { code, stdout, stderr } = await startDemo(work, join(work, 'run'), ['--ops', '150', '--seed', '1', '--json'])
    .ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: expect.stringMatching(/SIGKILL to n\d[^]*SIGKILL to n\d/) });
  expect(JSON.parse(stdout)).toMatchObject({ nodes: 3, lost: 0, replicasEqual: true, linearizable: true });
});
