import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readJson, writeJson } from '../../../src/tools/supervisor/agent/state-files.ts';
import { Agents } from './agents.ts';

const agents = new Agents();

it('keeps the old state file when the new state is only partly written', () => {
  const path = join(agents.folder(), 'state.json');
  writeJson(path, 'old');
  const module = new URL('../../../src/tools/supervisor/agent/state-files.ts', import.meta.url).href;
  const program = `(await import('${module}')).writeJson(process.argv[1], 'x'.repeat(10_000))`;
  const node = [process.execPath, '--conditions=quorate-source', '--input-type=module', '-e', program, path];
  // A file size limit cuts the write short, as a full disk would.
  const { stderr } = spawnSync('sh', ['-c', 'ulimit -f 1; exec "$@"', 'sh', ...node], {
    env: { ...process.env },
    encoding: 'utf8',
  });
  expect(readJson(path)).toBe('old');
  expect(stderr).toContain('EFBIG');
});
